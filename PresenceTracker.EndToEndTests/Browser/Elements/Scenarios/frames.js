// Each user is a frame of the test page, so that a scenario needs nothing from a browser's driver.

import { Presence, PresenceClient } from "/_content/PresenceTracker.SignalR/presence-tracker-client/elements.js";

const SCRIPT = "/_content/PresenceTracker.SignalR/presence-tracker-client/elements.js";
const TIMEOUT_MS = 20_000;

export const topic = `room:${Date.now()}`;
export const errors = [];

export function assertEqual(actual, expected) {
  if (JSON.stringify(actual) !== JSON.stringify(expected)) {
    throw new Error(`Expected ${JSON.stringify(expected)}, but got ${JSON.stringify(actual)}.`);
  }
}

export async function until(condition, description = condition) {
  for (const start = performance.now(); !condition(); await new Promise(requestAnimationFrame)) {
    if (performance.now() - start > TIMEOUT_MS) {
      throw new Error(`Timed out waiting for ${description}`);
    }
  }
}

/** Resolves with the frame's window when all its elements are active. `JOIN` in the body stands for the attributes that join. */
export async function open(user, body, { width = 800, height = 600, dir = "ltr", head = "" } = {}) {
  const frame = document.createElement("iframe");
  frame.style.cssText = `position: fixed; left: 0; top: 0; border: 0; width: ${width}px; height: ${height}px`;
  frame.srcdoc = `<!DOCTYPE html><html lang="en" dir="${dir}">${head}
    <style>body { font: 16px/1.5 sans-serif } ::part(cursor), ::part(name) { transition: none }</style>
    <script type="module">import { configure } from "${SCRIPT}"; configure({ imageOrigins: ["${location.origin}"] });</script>
    <body>${body.replaceAll("JOIN", `topic="${topic}" user="${user}" join`)}`;
  await new Promise(resolve => document.body.appendChild(frame).addEventListener("load", resolve));
  const page = Object.assign(frame.contentWindow, { $: selector => frame.contentDocument.querySelector(selector) });
  page.console.error = error => errors.push(String(error));
  page.addEventListener("error", event => errors.push(event.message));
  page.addEventListener("unhandledrejection", event => errors.push(String(event.reason)));
  await until(() => [...page.document.querySelectorAll("[user]")].every(element => element.state === "active"));
  return page;
}

/** Joins without a page, and collects the payloads of the messages with this name, if one is given. */
export async function join(user, name, meta) {
  const [room, payloads] = [new Presence(PresenceClient.connect("/hubs/presence"), topic), []];
  if (name) {
    room.on(name, payload => payloads.push(payload));
  }

  await room.track(user, meta);
  return { room, payloads };
}

export const partsOf = (page, element, part) => [...page.$(`presence-${element}`).shadowRoot.querySelectorAll(`[part~=${part}]`)];

/** Moves the pointer to a fraction of an element or a range. */
export function point(page, target, x = 0.5, y = 0.5) {
  const { left, top, width, height } = [...target.getClientRects()].find(box => box.width > 1);
  const position = { clientX: left + x * width, clientY: top + y * height };
  page.$("presence-cursors").dispatchEvent(new page.PointerEvent("pointermove", { isPrimary: true, ...position }));
}

export function isCursorOn(page, target) {
  const [tip] = partsOf(page, "cursors", "cursor").map(cursor => cursor.getBoundingClientRect());
  const hasTip = ({ left, right, top, bottom }) => tip.x >= left && tip.x <= right && tip.y >= top && tip.y <= bottom;
  return tip && [...target.getClientRects()].some(hasTip);
}

export function type(field) {
  field.focus();
  field.ownerDocument.execCommand("insertText", false, "hi");
}
