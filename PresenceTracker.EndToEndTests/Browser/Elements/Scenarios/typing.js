import { assertEqual, errors, join, open, type, until } from "./frames.js";

const openForm = html => Promise.all([open("bob", `${html}<presence-typing JOIN for=reply></presence-typing>`), join("ann", "typing")]);

/** The receiver's timeout sends nothing, so only the sender can have ended the typing. */
async function assertReported(field, { payloads }) {
  type(field);
  await until(() => payloads.length > 0, `typing in ${field.outerHTML}`);
  field[field.isContentEditable ? "textContent" : "value"] = "";
  await until(() => payloads.length > 1, `the end of the typing in ${field.outerHTML}`);
  assertEqual(payloads.splice(0), [{ isTyping: true }, { isTyping: false }]);
}

async function addEditor(parent) {
  const frame = Object.assign(parent.ownerDocument.createElement("iframe"), { srcdoc: "<body contenteditable>" });
  await new Promise(resolve => parent.appendChild(frame).addEventListener("load", resolve));
  frame.contentWindow.focus();
  return frame.contentDocument.body;
}

export async function Typing_ends_when_a_script_empties_the_input() {
  const [bob, ann] = await openForm("<input id=reply>");
  await assertReported(bob.$("input"), ann);
}

export async function Typing_is_reported_from_inside_a_wrapper_and_not_from_outside() {
  const [bob, ann] = await openForm("<input><div id=reply><textarea></textarea><p contenteditable></p><span></span></div>");
  const shadow = Object.assign(bob.$("span").attachShadow({ mode: "open" }), { innerHTML: "<input>" });
  for (const field of [bob.$("textarea"), bob.$("p"), shadow.firstChild]) {
    await assertReported(field, ann);
  }

  await assertReported(await addEditor(bob.$("#reply")), ann);
  const sent = [];
  bob.WebSocket.prototype.send = frame => sent.push(frame);
  type(bob.$("input"));
  await new Promise(requestAnimationFrame);
  assertEqual(sent.filter(frame => frame.includes("isTyping")), []);
}

export async function Typing_in_an_editors_frame_ends_the_away_status() {
  const bob = await open("bob", `<div id=reply></div>
    <presence-typing JOIN for=reply></presence-typing><presence-avatars JOIN idle-after=1></presence-avatars>`);
  const [editor, avatars] = [await addEditor(bob.$("#reply")), bob.$("presence-avatars")];
  await until(() => avatars.users[0]?.status === "away");
  await until(() => {
    type(editor);
    return avatars.users[0].status === undefined;
  });
}

export async function A_text_area_that_an_editor_has_replaced_logs_what_to_name() {
  const [bob] = await openForm("<textarea id=reply hidden></textarea><div></div>");
  assertEqual(errors, []);
  await addEditor(bob.$("div"));
  assertEqual(errors.splice(0).map(error => error.includes("name an element around that editor")), [true]);
}
