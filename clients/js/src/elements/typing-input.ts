import { FRAME_INPUT } from "../store/idle.js";
import { EXPIRE_AFTER_MS } from "../store/typing-indicator.js";
import { invalidAttribute } from "./attributes.js";
import { page } from "./page.js";

const EVENTS = ["beforeinput", "input", "submit", "reset"];
const EDITORS = "iframe, [contenteditable], :scope textarea";
const CHOICES = "select, [type=checkbox], [type=radio], [type=range], [type=file]";

// A script that empties a field causes no event.
const POLL_MS = 100;

type Field = HTMLElement & Partial<HTMLInputElement>;

/** Detects typing in the element that the attribute `for` names, including its shadow roots and its frames. */
export class TypingInput {
  readonly #owner: Element;
  readonly #report: (isTyping: boolean) => void;
  readonly #listening = new AbortController();
  #pollTimer: ReturnType<typeof setTimeout> | undefined;

  /** Listens at the root, so that the input can be added or replaced later. */
  constructor(owner: Element, report: (isTyping: boolean) => void) {
    this.#owner = owner;
    this.#report = report;
    this.#listen(owner.getRootNode(), EVENTS, this.#handle);
    this.#listen(owner.getRootNode(), ["load", "focusin"], this.findEditors);
    this.#listen(window, ["blur"], this.findEditors); // The only event when a frame gets the focus.
  }

  get element(): Field | null {
    const id = this.#owner.getAttribute("for");
    return id && this.#owner.isConnected ? (this.#owner.getRootNode() as Document | ShadowRoot).getElementById(id) : null;
  }

  close(): void {
    this.#listening.abort();
    clearTimeout(this.#pollTimer);
  }

  /** A rich-text editor can have a frame, whose events do not bubble, and can hide the text area that it replaces. */
  readonly findEditors = (): void => {
    const input = this.element;
    const reject = (expected: string) => page.log.errorOnce(invalidAttribute(this.#owner, "for", expected));
    for (const frame of input instanceof HTMLIFrameElement ? [input] : Array.from(input?.querySelectorAll("iframe") ?? [])) {
      if (frame.contentDocument) {
        this.#listen(frame.contentDocument, EVENTS, this.#handle);
        this.#listen(frame.contentDocument, EVENTS, reportFrameInput);
      } else if (frame === document.activeElement) {
        reject("an editor that is not in a frame of another origin");
      }
    }

    if (input?.value !== undefined && [input.previousElementSibling, input.nextElementSibling].some(isEditor) && !isShown(input)) {
      reject("a visible input. If an editor has replaced it, name an element around that editor");
    }
  };

  #listen(target: EventTarget, types: readonly string[], listener: (event: Event) => void): void {
    types.forEach(type => target.addEventListener(type, listener, { capture: true, signal: this.#listening.signal }));
  }

  readonly #handle = (event: Event): void => {
    const [input, path] = [this.element, event.composedPath()];
    const field = path[0] as Field;
    if (!input) {
      return;
    }

    const isInInput = path.includes(input) || input.contains(field.ownerDocument?.defaultView?.frameElement ?? null);
    if (field === (input.form ?? input.closest("form")) || (isInInput && field.localName === "form")) {
      this.#report(false);
    } else if (isInInput && event.type === "input" && (field === input || !field.matches(CHOICES))) {
      this.#report(!isEmpty(field));
      this.#poll(field);
    } else if (isInInput && field.isContentEditable && (event as InputEvent).data?.trim()) {
      // Some editors cancel beforeinput and insert the text themselves, so that no input event follows.
      this.#report(true);
      this.#poll(field);
    }
  };

  #poll(field: Field, remainingMs = EXPIRE_AFTER_MS): void {
    clearTimeout(this.#pollTimer);
    if (remainingMs > 0) {
      this.#pollTimer = setTimeout(() => (isEmpty(field) ? this.#report(false) : this.#poll(field, remainingMs - POLL_MS)), POLL_MS);
    }
  }
}

const reportFrameInput = (): boolean => dispatchEvent(new Event(FRAME_INPUT));

const isShown = (element: Element): boolean => element.getClientRects().length > 0;

const isEditor = (element: Element | null): boolean =>
  !!element && (element.matches(EDITORS) || !!element.querySelector(EDITORS)) && isShown(element);

/** The text in a closed shadow root cannot be read, so it never counts as empty. */
function isEmpty(field: Field): boolean {
  const text = field.value ?? (field.isContentEditable ? field.textContent : undefined);
  return !field.isConnected || text?.toString().trim() === "";
}
