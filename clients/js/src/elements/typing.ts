import type { TopicMessage } from "../common/types.js";
import { TypingIndicator, type TypingPayload } from "../store/typing-indicator.js";
import { invalidAttribute } from "./attributes.js";
import { createPart, setText } from "./dom.js";
import { formatList, withNames } from "./language.js";
import { page } from "./page.js";
import type { Content } from "./presence-element.js";
import { toElementUser } from "./profile.js";
import type { Reader } from "./reader.js";
import { TopicElement } from "./topic-element.js";
import type { PresenceChange } from "./types.js";
import { TypingInput } from "./typing-input.js";

const MESSAGE = "typing";
const NAMES_MAX = 3;

// More than are named, so that the text holds while the name of the next user is loading.
const LOOKUPS_MAX = 6;

// The minimum height keeps the page from jumping when the text appears.
const STYLES = `
  :host { display: inline-block; min-height: 1lh; font-size: .875em }
  :host::before { content: "\\200b" }
  .text { unicode-bidi: plaintext; overflow-wrap: anywhere }
  .dots { margin-inline-end: .25em; white-space: nowrap }
  .dot {
    display: inline-block; aspect-ratio: 1; vertical-align: middle; border-radius: 50%; background: currentColor; opacity: .4;
    width: .33em; width: round(.33em, 1px); margin-inline-end: .2em; margin-inline-end: round(.2em, 1px);
  }
  @media (prefers-reduced-motion: no-preference) {
    .dot { animation: pulse 1.2s infinite }
    .dot:nth-child(2) { animation-delay: .15s }
    .dot:nth-child(3) { animation-delay: .3s }
  }
  @keyframes pulse { 25% { opacity: 1; translate: 0 -.15em } 50% { opacity: .4; translate: 0 } }`;

/**
 * `<presence-typing>` shows which other users of a topic are typing, and reports the typing in one input.
 * @tag presence-typing
 */
export class PresenceTypingElement extends TopicElement {
  readonly #dots = createPart("dots", { hidden: "" }, createPart("dot"), createPart("dot"), createPart("dot"));
  readonly #text = createPart("text", { role: "status" });
  #indicator: TypingIndicator | undefined;
  #input: TypingInput | undefined;

  constructor() {
    super(STYLES, "for");
    this.root.append(this.#dots, this.#text);
  }

  /** The ID of the input, text area or editor in which the page's user types, or of an element around it. */
  get for(): string | null {
    return this.getAttribute("for");
  }

  set for(value: string | null | undefined) {
    this.reflect("for", value);
  }

  /** @internal */
  override connectedCallback(): void {
    super.connectedCallback();
    this.#input?.close();
    this.#input = new TypingInput(this, isTyping => {
      if (this.state === "active") {
        this.#indicator?.[isTyping ? "notifyTyping" : "stopTyping"]();
      }
    });
  }

  /** @internal */
  override disconnectedCallback(): void {
    super.disconnectedCallback();
    this.#input?.close();
  }

  /** Looks up only the users who are typing, so that a large room costs no more than a small one. @internal */
  protected read(reader: Reader): Content {
    const { topic } = this;
    this.#indicator = reader.keep([MESSAGE, topic], () => {
      const indicator = new TypingIndicator(payload => void page.send(topic, MESSAGE, payload));
      indicator.subscribe(page.scheduleUpdate);
      return indicator;
    });
    reader.listen(topic);
    const listed = this.#indicator.getKeys().slice(0, LOOKUPS_MAX).flatMap(key => reader.find(topic, key) ?? []);
    const self = reader.ownKey(topic, listed);
    const users = listed.filter(({ key }) => key !== self).map(toElementUser);
    return { users, count: users.length };
  }

  /** @internal */
  protected override receive({ name, payload, sender }: TopicMessage): void {
    if (name === MESSAGE) {
      this.#indicator?.receive(payload as TypingPayload, sender);
    }
  }

  /** @internal */
  protected render({ state, users, count }: PresenceChange, locale: string): void {
    const { strings } = page.settings;
    const describe = () => withNames(users.map(user => user.name), names => strings.typing(formatList(names, locale), count));
    this.#dots.hidden = count === 0;
    setText(this.#text, count === 0 ? "" : count > NAMES_MAX ? strings.manyTyping : describe());
    this.#input?.findEditors();
    if (state === "active" && this.for && !this.#input?.element) {
      page.log.errorOnce(invalidAttribute(this, "for", "the ID of an input in the same document or shadow root"));
    }
  }
}
