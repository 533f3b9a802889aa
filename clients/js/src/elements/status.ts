import { readName, readUser } from "./attributes.js";
import { STATUS_SHAPES } from "./avatar.js";
import { createPart, setText } from "./dom.js";
import { formatAgo } from "./language.js";
import { type Declaration, page } from "./page.js";
import type { Content } from "./presence-element.js";
import { toElementUser } from "./profile.js";
import type { Reader } from "./reader.js";
import { TopicElement } from "./topic-element.js";
import type { PresenceChange } from "./types.js";

const REFRESH_MS = 20_000;

// The offline dot is hollow, so that it does not differ by color alone.
const STYLES = `
  :host { display: inline-flex; align-items: baseline; gap: .4em }
  .dot { --mark: .65em; flex: none; width: .65em; width: round(.65em, 1px); aspect-ratio: 1; border-radius: 50% }
  .dot:not(.offline) { forced-color-adjust: none }
  .offline { border: .125em solid; opacity: .55 }
  .online { background: var(--presence-online-color, #16a34a) }
  ${STATUS_SHAPES}
  .text { unicode-bidi: plaintext }`;

/**
 * `<presence-status>` shows whether a user is online, or when they were last seen. With a topic, it also shows away and busy.
 * @tag presence-status
 * @cssprop --presence-online-color
 * @cssprop --presence-away-color
 * @cssprop --presence-busy-color
 */
export class PresenceStatusElement extends TopicElement {
  readonly #dot = createPart("dot", { hidden: "" });
  readonly #text = createPart("text");
  #key = "";
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor() {
    super(STYLES, "viewer");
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
  protected override readAttributes(): Declaration {
    this.#key = readName(this, "user", "key");
    const needsTopic = this.join || ["topic", "meta", "idle-after"].some(name => this.hasAttribute(name));
    return { ...(needsTopic && super.readAttributes()), user: readUser(this, "viewer") };
  }

  /** @internal */
  protected read(reader: Reader): Content {
    if (this.topic) {
      // A user who may read the topic is not always allowed to watch the key.
      const lastSeen = reader.ifAllowed(["last seen", this.#key], optional => optional.status(this.#key).lastSeen);
      const user = reader.find(this.topic, this.#key);
      reader.isLoading ||= user === undefined;
      return user ? { users: [toElementUser(user)], count: 1 } : { users: [], count: 0, lastSeen };
    }

    const { isOnline, lastSeen } = reader.status(this.#key);
    return isOnline ? { users: [toElementUser({ key: this.#key, metas: [] })], count: 1 } : { users: [], count: 0, lastSeen };
  }

  /** @internal */
  protected render(shown: PresenceChange, locale: string): void {
    const { state, users: [user], lastSeen } = shown;
    const status = user ? (user.status ?? "online") : "offline";
    clearTimeout(this.#timer);
    this.#timer = lastSeen && setTimeout(() => this.render(shown, locale), REFRESH_MS);
    this.#dot.hidden = state !== "active";
    this.#dot.part.value = this.#dot.className = `dot ${status}`;
    this.#text.title = lastSeen?.toLocaleString(locale, { dateStyle: "medium", timeStyle: "short" }) ?? "";
    setText(this.#text, state !== "active" ? "" : lastSeen ? describeLastSeen(lastSeen, locale) : page.settings.strings[status]);
  }
}

function describeLastSeen(time: Date, locale: string): string {
  const ago = formatAgo(time, locale);
  return ago ? page.settings.strings.lastSeen(ago, time) : page.settings.strings.justSeen;
}
