import { isSet, readFlag, readInteger } from "./attributes.js";
import { Avatar } from "./avatar.js";
import { createPart, setChildren, setText } from "./dom.js";
import { type Declaration, page } from "./page.js";
import type { Content } from "./presence-element.js";
import { toElementUser } from "./profile.js";
import type { Reader } from "./reader.js";
import { Tooltip, TOOLTIP_STYLES } from "./tooltip.js";
import { TopicElement } from "./topic-element.js";
import type { PresenceChange } from "./types.js";

const DEFAULT_MAX = 5;
const AVATARS_MAX = 100;

// The server's limit.
const PREVIEW_MAX = 10;

// Each face has a gap cut out for the next one. Unlike a border, that fits any background.
const STYLES = `
  :host { display: inline-flex; vertical-align: middle; max-width: 100% }
  .list {
    --size: var(--presence-size, 32px); --overlap: var(--presence-overlap, calc(var(--size) / 7)); --next: calc(150% - var(--overlap));
    display: flex; flex-wrap: wrap; row-gap: 2px; min-height: var(--size); padding-inline-end: var(--overlap);
    font-style: normal; font-weight: 600; line-height: 1; letter-spacing: 0; white-space: nowrap; cursor: default; user-select: none;
  }
  .list:dir(rtl) { --next: calc(var(--overlap) - 50%) }
  .avatar, .more {
    position: relative; display: grid; place-items: center; min-width: var(--size); height: var(--size);
    margin-inline-end: calc(-1 * var(--overlap)); border-radius: var(--size);
  }
  .face {
    display: flex; align-items: center; justify-content: center; width: var(--size); height: var(--size); overflow: hidden;
    border-radius: inherit; background: var(--presence-user-color); color: #fff; forced-color-adjust: none;
  }
  .avatar:not(:last-child, :focus-visible) .face {
    mask: radial-gradient(circle at var(--next) 50%, #0000 calc(var(--size) / 2 + 1.5px), #000 calc(var(--size) / 2 + 2.25px));
  }
  .avatar:not(:last-child) .initials { margin-inline-end: calc(var(--overlap) * .8) }
  .initials, .count { font-size: calc(var(--size) * .375); unicode-bidi: plaintext }
  img { width: 100%; height: 100%; object-fit: cover }
  .more { padding-inline: calc(var(--size) / 7); background: color-mix(in srgb, currentColor 14%, transparent) }
  .activity {
    position: absolute; inset-inline-start: 0; bottom: -2%; width: 34%; height: 34%; border: 1.5px solid #fff; border-radius: 50%;
    background: var(--presence-activity-color, #f59e0b); forced-color-adjust: none;
  }
  :focus-visible { z-index: 1; outline: 2px solid; outline-offset: 1px }
  ${TOOLTIP_STYLES}`;

/** `<presence-avatars>` shows the first users of a topic, and counts the others. */
export class PresenceAvatarsElement extends TopicElement {
  readonly #list = createPart("list", { role: "group" });
  readonly #count = createPart("count");
  readonly #more = createPart("more", { role: "img", tabindex: "0" }, this.#count);
  readonly #tooltip = new Tooltip(this.#list);
  #avatars = new Map<string, Avatar>();

  constructor() {
    super(STYLES, "max", "exclude-self");
    this.root.append(this.#list, this.#tooltip.element);
  }

  /** The number of avatars to show, from 1 to 100. Default: 5. */
  get max(): number {
    return Number(this.getAttribute("max")) || DEFAULT_MAX;
  }

  set max(value: number | undefined) {
    this.reflect("max", value);
  }

  /** Whether to omit the page's own user. */
  get excludeSelf(): boolean {
    return isSet(this, "exclude-self");
  }

  set excludeSelf(value: boolean) {
    this.reflect("exclude-self", value);
  }

  /** @internal */
  protected override readAttributes(): Declaration {
    readInteger(this, "max", AVATARS_MAX);
    readFlag(this, "exclude-self");
    return super.readAttributes();
  }

  /** @internal */
  protected read(reader: Reader): Content {
    const { topic, join, max, excludeSelf } = this;
    const limit = excludeSelf ? max + 1 : max;
    const { users, count } = join || max > PREVIEW_MAX ? reader.page(topic, limit) : reader.preview(topic, Math.min(limit, PREVIEW_MAX));
    const self = excludeSelf ? reader.ownKey(topic, users) : undefined;
    const others = users.filter(user => user.key !== self);

    // A user who has joined is among the rest, unless they are invisible.
    const isSelfCounted = others.length < users.length || (self && join && count > users.length && reader.find(topic, self) !== null);
    return { users: others.slice(0, max).map(toElementUser), count: isSelfCounted ? count - 1 : count };
  }

  /** @internal */
  protected render({ users, count }: PresenceChange, locale: string): void {
    const { strings } = page.settings;
    const rest = count - users.length;
    this.#avatars = new Map(users.map(user => [user.key, (this.#avatars.get(user.key) ?? new Avatar()).update(user, locale)]));
    const children = Array.from(this.#avatars.values(), avatar => avatar.element);
    if (rest > 0) {
      setText(this.#count, strings.more(rest.toLocaleString(locale), rest));
      this.#more.ariaLabel = strings.moreLabel(rest.toLocaleString(locale), rest);
      children.push(this.#more);
    }

    this.#list.ariaLabel = count > 0 ? strings.avatars : null;
    setChildren(this.#list, children);
    this.#tooltip.refresh();
  }
}
