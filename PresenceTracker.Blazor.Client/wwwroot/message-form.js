// The browser's half of PresenceMessageForm. It owns the input's text and the unconfirmed lines, so that neither depends on a circuit.
//
// A line goes to the component as a change event with "CHANNEL ID CLIENT_ID TEXT". The component answers through attributes, because Blazor
// repeats a lost render after a reconnect, but not the lost result of an interop call:
//   data-receipts    the outcome of each recent line, by ID
//   data-reconnects  changes when events may have been lost. Lines are then repeated, and the component skips the IDs that it knows
//   data-channel     changes with the topic, user or circuit. Repeating a line could then duplicate it, so the user decides

const linesMax = 50;
const showAfterMs = 400;
const giveUpAfterMs = 60_000;

/** The draft and the unconfirmed lines of one user in one topic. They survive a reload of the tab. */
class Outbox {
  static #open = new Map();

  #key;

  constructor(key) {
    const stored = Outbox.#read(key);
    this.#key = key;
    this.draft = stored?.draft ?? "";
    this.lines = stored?.lines ?? [];
    this.giveUp(() => true);
  }

  static of(...names) {
    const key = `presence-message-form:${JSON.stringify(names)}`;
    if (!Outbox.#open.has(key)) Outbox.#open.set(key, new Outbox(key));
    return Outbox.#open.get(key);
  }

  /** A receipt can arrive after the form has changed to another topic. */
  static applyReceipts(receipts) {
    for (const outbox of Outbox.#open.values()) {
      for (const line of outbox.lines.filter(line => receipts[line.id])) {
        // The component remembers a failed ID, so a retry needs a new one. Its clientId stays.
        if (receipts[line.id] === true) outbox.remove(line);
        else outbox.update(line, { ...receipts[line.id], id: newId() });
      }
    }
  }

  static #read(key) {
    try {
      return JSON.parse(sessionStorage.getItem(key));
    } catch {
      return null;
    }
  }

  get isEmpty() {
    return this.draft === "" && this.lines.length === 0;
  }

  setDraft(text) {
    this.draft = text;
    this.#save();
  }

  add(text) {
    this.lines.push({ id: newId(), clientId: newId(), text });
    this.setDraft("");
    return this.lines.at(-1);
  }

  update(line, fields) {
    Object.assign(line, fields);
    this.#save();
  }

  remove(line) {
    this.lines = this.lines.filter(other => other !== line);
    this.#save();
  }

  giveUp(matches) {
    for (const line of this.lines.filter(line => line.state === "sending" && matches(line))) this.update(line, { state: "unconfirmed" });
  }

  #save() {
    try {
      if (this.isEmpty) sessionStorage.removeItem(this.#key);
      else sessionStorage.setItem(this.#key, JSON.stringify(this));
    } catch (error) {
      console.warn("PresenceMessageForm cannot use sessionStorage, so a reload loses unsent messages.", error);
    }
  }
}

class MessageForm extends HTMLElement {
  static observedAttributes = ["data-topic", "data-channel", "data-disabled", "data-reconnects", "data-receipts"];

  // A WebAssembly app may not know its user's ID, but the server that prerendered the form did.
  static #userId;

  #rows = new Map();
  #lengthNotice = Object.assign(element("div"), { className: "presence-too-long", role: "alert" });
  #outbox;
  #channel;
  #reconnects;

  constructor() {
    super();
    this.addEventListener("beforeinput", ({ target, inputType, data }) => {
      // Enter keeps the notice, because the user may not have read it yet.
      if (target === this.#input && inputType !== "insertLineBreak") this.#checkLength(data ?? "");
    });
    this.addEventListener("input", () => {
      // A composition replaces its earlier text, so it may fit after all. A cut before a surrogate pair leaves one place free.
      if (this.#input.value.length < this.#input.maxLength - 1) this.#lengthNotice.remove();
      this.#outbox?.setDraft(this.#input.value);
    });
    this.addEventListener("submit", event => {
      event.preventDefault();
      this.#submit();
    });
  }

  get #input() {
    return this.querySelector("input");
  }

  get #list() {
    return this.querySelector(".presence-unsent");
  }

  // Blazor changes one attribute or child at a time, so wait for the end of the render.
  attributeChangedCallback() {
    queueMicrotask(() => this.#synchronize());
  }

  disconnectedCallback() {
    this.#abandonChannel();
  }

  #synchronize() {
    const { topic, name, userId, userName, channel, disabled, reconnects, receipts } = this.dataset;
    if (topic === undefined || !this.isConnected || !this.#input) return;

    Outbox.applyReceipts(JSON.parse(receipts));
    if (channel !== this.#channel) this.#abandonChannel();

    MessageForm.#userId = userId ?? MessageForm.#userId;
    const outbox = Outbox.of(MessageForm.#userId || userName, topic, name, this.#input.id);
    if (outbox !== this.#outbox) {
      this.#input.value = outbox.draft;
      this.#lengthNotice.remove();
    }
    this.#input.disabled = !channel || disabled !== undefined;

    // A new circuit replaces the input while the user may be typing.
    const wantsFocus = !this.#channel && (!outbox.isEmpty || this.#input.autofocus);
    if (wantsFocus && document.activeElement === document.body) this.#input.focus({ preventScroll: true });

    const hasReconnected = reconnects !== this.#reconnects;
    [this.#outbox, this.#channel, this.#reconnects] = [outbox, channel, reconnects];
    if (hasReconnected) this.#transmit();
    this.#render();
  }

  #abandonChannel() {
    this.#outbox?.giveUp(line => line.channel === this.#channel);
  }

  // The browser enforces maxlength silently. Without that attribute, a long paste would close the circuit through @oninput.
  #checkLength(added) {
    const { value, selectionStart, selectionEnd, maxLength } = this.#input;
    this.#lengthNotice.textContent = this.#list.dataset.tooLong.replace("{0}", maxLength);
    if (maxLength >= 0 && value.length - (selectionEnd - selectionStart) + added.length > maxLength) this.#list.append(this.#lengthNotice);
    else this.#lengthNotice.remove();
  }

  #submit() {
    const input = this.#input;
    if (input.disabled || input.value.trim() === "") return;

    if (this.#outbox.lines.length >= linesMax) {
      input.setCustomValidity(this.#list.dataset.tooMany);
      input.reportValidity();
      return;
    }

    // .NET rejects JSON with half of a surrogate pair.
    const line = this.#outbox.add(input.value.toWellFormed?.() ?? input.value);
    input.value = "";
    this.#send(line);
  }

  #send(line) {
    const [outbox, attempt] = [this.#outbox, newId()];
    outbox.update(line, { state: "sending", reason: "", channel: this.#channel, attempt });
    this.#transmit();
    this.#render();
    this.#renderAfter(showAfterMs, () => (line.isSlow = true));
    this.#renderAfter(giveUpAfterMs, () => outbox.giveUp(other => other.attempt === attempt));
  }

  // All waiting lines, so that a new one cannot overtake one that a broken connection has lost.
  #transmit() {
    const carrier = this.querySelector(":scope > data");
    for (const line of this.#outbox.lines.filter(line => line.state === "sending" && line.channel === this.#channel)) {
      carrier.value = `${line.channel} ${line.id} ${line.clientId} ${line.text}`;
      carrier.dispatchEvent(new Event("change", { bubbles: true }));
    }
  }

  #renderAfter(delayMs, change) {
    setTimeout(() => {
      change();
      if (this.isConnected) this.#render();
    }, delayMs);
  }

  // Rows are reused, so that a render takes neither the focus nor a click from a button.
  #render() {
    const { lines } = this.#outbox;
    if (lines.length < linesMax) this.#input.setCustomValidity("");
    for (const [line, row] of this.#rows) {
      if (lines.includes(line)) continue;
      row.remove();
      this.#rows.delete(line);
    }

    for (const line of lines) {
      const row = this.#rows.get(line) ?? this.#addRow(line);
      const [label, , reason, retry, discard] = row.children;
      if (row.dataset.state !== line.state) label.textContent = this.#list.dataset[line.state];
      if (reason.textContent !== line.reason) reason.textContent = line.reason;
      row.dataset.state = line.state;
      row.hidden = line.state === "sending" && !line.isSlow;
      retry.hidden = discard.hidden = line.state === "sending";
      retry.disabled = this.#input.disabled;
    }
  }

  #addRow(line) {
    const row = this.#list.appendChild(element("p"));
    const retry = this.#button(this.#list.dataset.retry, () => this.#send(line));
    const discard = this.#button(this.#list.dataset.discard, () => this.#outbox.remove(line));
    row.append(element("span"), " ", element("q", line.text), " ", element("small"), " ", retry, " ", discard);
    this.#rows.set(line, row);
    return row;
  }

  #button(label, act) {
    const button = element("button", label);
    button.type = "button";
    button.addEventListener("click", event => {
      // The second click of a double click would hit the next line, which has moved up.
      if (event.detail > 1) return;
      act();
      this.#render();
      this.#input.focus();
    });
    return button;
  }
}

function element(name, textContent = "") {
  return Object.assign(document.createElement(name), { textContent });
}

function newId() {
  return crypto.getRandomValues(new BigUint64Array(1))[0].toString(36);
}

customElements.define("presence-message-form", MessageForm);
