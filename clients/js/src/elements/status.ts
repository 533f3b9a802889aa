import { readName, readUser } from "./attributes.js";
import { createPart, setText } from "./dom.js";
import { formatAgo } from "./language.js";
import { type Declaration, page } from "./page.js";
import { type Content, PresenceElement } from "./presence-element.js";
import { toElementUser } from "./profile.js";
import type { Reader } from "./reader.js";
import type { PresenceChange } from "./types.js";

const REFRESH_MS = 20_000;

// The offline dot is hollow, so that it does not differ by color alone.
const STYLES = `
  :host { display: inline-flex; align-items: baseline; gap: .4em }
  .dot { flex: none; width: round(.65em, 1px); aspect-ratio: 1; border: .125em solid; border-radius: 50%; opacity: .55 }
  .dot[part~=online] { border: 0; background: var(--presence-online-color, #16a34a); opacity: 1; forced-color-adjust: none }
  .text { unicode-bidi: plaintext }`;

/** `<presence-status>` shows whether a user is online in any topic, or when they were last seen. */
export class PresenceStatusElement extends PresenceElement {
  readonly #dot = createPart("dot", { hidden: "" });
  readonly #text = createPart("text");
  #key = "";
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor() {
    super(STYLES, ["user", "viewer"]);
    this.root.append(this.#dot, this.#text);
  }

  /** The key of the page's own user, which the other elements call `user`. */
  get viewer(): string | null {
    return this.getAttribute("viewer");
  }

  set viewer(value: string | null | undefined) {
    this.reflect("viewer", value);
  }

  /** @internal */
  protected readAttributes(): Declaration {
    this.#key = readName(this, "user", "key");
    return { user: readUser(this, "viewer") };
  }

  /** @internal */
  protected read(reader: Reader): Content {
    const { isOnline, lastSeen } = reader.status(this.#key);
    return isOnline ? { users: [toElementUser({ key: this.#key, metas: [] })], count: 1 } : { users: [], count: 0, lastSeen };
  }

  /** @internal */
  protected render(shown: PresenceChange, locale: string): void {
    const { state, count, lastSeen } = shown;
    const status = count > 0 ? "online" : "offline";
    clearTimeout(this.#timer);
    this.#timer = lastSeen && setTimeout(() => this.render(shown, locale), REFRESH_MS);
    this.#dot.hidden = state !== "active";
    this.#dot.part.value = `dot ${status}`;
    this.#text.title = lastSeen?.toLocaleString(locale, { dateStyle: "medium", timeStyle: "short" }) ?? "";
    setText(this.#text, state !== "active" ? "" : lastSeen ? describeLastSeen(lastSeen, locale) : page.settings.strings[status]);
  }
}

function describeLastSeen(time: Date, locale: string): string {
  const ago = formatAgo(time, locale);
  return ago ? page.settings.strings.lastSeen(ago, time) : page.settings.strings.justSeen;
}
