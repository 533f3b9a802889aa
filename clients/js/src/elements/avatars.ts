import { PREVIEW_MAX } from "../common/view-limits.js";
import { invalidAttribute, isSet, readFlag, readInteger } from "./attributes.js";
import { Avatar, AVATAR_STYLES } from "./avatar.js";
import { createPart, setAttributes, setChildren } from "./dom.js";
import { localeOf } from "./language.js";
import { fitLine } from "./line-fit.js";
import { MoreButton } from "./more-button.js";
import { OVERLAY_STYLES } from "./overlay.js";
import { type Declaration, page } from "./page.js";
import type { Content } from "./presence-element.js";
import { activitiesOf, toElementUser } from "./profile.js";
import type { FirstUsers, Reader } from "./reader.js";
import { RovingFocus } from "./roving-focus.js";
import { Tooltip, TOOLTIP_STYLES } from "./tooltip.js";
import { TopicElement } from "./topic-element.js";
import type { ElementUser, PresenceChange } from "./types.js";
import { USER_LIST_STYLES, UserList } from "./user-list.js";

const DEFAULT_MAX = 5;
const AVATARS_MAX = 100;
const ACTIVITIES_MAX = 3;

// A longer line would take too much from the columns beside it, so it wraps like text.
const ONE_LINE_MAX = 10;

// Each face has a gap cut out for the next one. Unlike a border, that fits any background.
const STYLES = `
  :host { display: inline-flex; vertical-align: middle; max-width: 100% }
  [hidden] { display: none }
  .list {
    --size: var(--presence-size, 32px); --overlap: var(--presence-overlap, calc(var(--size) / 7)); --next: calc(150% - var(--overlap));
    display: flex; row-gap: 2px; min-width: 0; min-height: var(--size); padding-inline-end: var(--overlap);
    font-style: normal; font-weight: 600; line-height: 1; letter-spacing: 0;
    white-space: nowrap; cursor: default; -webkit-user-select: none; user-select: none;
  }
  .long, .tight { flex-wrap: wrap }
  .list:dir(rtl) { --next: calc(var(--overlap) - 50%) }
  .avatar, .more {
    position: relative; display: grid; place-items: center; min-width: var(--size); height: var(--size); border-radius: var(--size);
  }
  .list > * { flex: none; margin-inline-end: calc(-1 * var(--overlap)) }
  .list > :not(:last-child, .line-end, :focus-visible) .face {
    --seam: radial-gradient(circle at var(--next) 50%, #0000 calc(var(--size) / 2 + 1.5px), #000 calc(var(--size) / 2 + 2.25px));
  }
  .list > :not(:last-child, .line-end) .initials { margin-inline-end: calc(var(--overlap) * .8) }
  .initials, .count { font-size: calc(var(--size) * .375); unicode-bidi: plaintext }
  .more { padding-inline: calc(var(--size) / 7); background: color-mix(in srgb, currentColor 14%, transparent) }
  [role=button] { cursor: pointer }
  :focus-visible { z-index: 1; outline: 2px solid; outline-offset: 1px }
  ${AVATAR_STYLES}${OVERLAY_STYLES}${TOOLTIP_STYLES}${USER_LIST_STYLES}`;

/**
 * `<presence-avatars>` shows the first users of a topic, and counts the others. The count opens the list of everyone.
 * @tag presence-avatars
 * @cssprop --presence-size
 * @cssprop --presence-overlap
 * @cssprop --presence-activity-color
 * @cssprop --presence-away-color
 * @cssprop --presence-busy-color
 */
export class PresenceAvatarsElement extends TopicElement {
  readonly #list = createPart("list", { role: "group" });
  readonly #more = new MoreButton(() => this.#toggleUserList());
  readonly #tooltip = new Tooltip(this.#list);
  readonly #focus = new RovingFocus(this.#list);

  // Test environments such as jsdom have no ResizeObserver.
  readonly #resizes = typeof ResizeObserver === "undefined" ? undefined : new ResizeObserver(() => this.#markLineEnds());
  #avatars = new Map<string, Avatar>();
  #userList: UserList | undefined;

  // The users with an avatar, and the next ones. Undefined if the page or the server allows only the former.
  #known: FirstUsers | undefined;
  #activeInRest: readonly ElementUser[] = [];

  constructor() {
    super(STYLES, "max", "exclude-self", "overflow");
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

  /** `list` makes "+12" a button that opens the list of everyone. With `count`, it is plain text. Default: `list`. */
  get overflow(): "list" | "count" {
    return this.getAttribute("overflow") === "count" ? "count" : "list";
  }

  set overflow(value: "list" | "count" | undefined) {
    this.reflect("overflow", value);
  }

  /** The browser hides a popover whose element is moved. @internal */
  override disconnectedCallback(): void {
    super.disconnectedCallback();
    this.#userList?.close();
  }

  /** @internal */
  protected override readAttributes(): Declaration {
    readInteger(this, "max", AVATARS_MAX);
    readFlag(this, "exclude-self");
    if ((this.getAttribute("overflow") || "list") !== this.overflow) {
      throw invalidAttribute(this, "overflow", '"list" or "count"');
    }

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
    const hasNext = count > users.length && !this.hidden;
    const known = this.overflow === "count" ? undefined : hasNext ? reader.withNextUsers(topic, users) : users;
    const rest = known?.filter(user => user.key !== self).slice(max) ?? [];
    this.#known = known && { users: known, count };
    this.#activeInRest = rest.filter(user => activitiesOf(user).length > 0).slice(0, ACTIVITIES_MAX).map(toElementUser);
    return {
      users: others.slice(0, max).map(toElementUser),
      count: isSelfCounted ? count - 1 : count,
      unreported: [this.#activeInRest, this.#known && [this.#userList?.read(reader, topic, this.#known)]],
    };
  }

  /** @internal */
  protected render({ users, count }: PresenceChange, locale: string): void {
    const rest = count - users.length;
    if (rest === 0 || !this.#known) {
      this.#userList?.close();
    }

    const avatarOf = (user: ElementUser) => (this.#avatars.get(user.key) ?? new Avatar({ role: "img" })).update(user, locale);
    this.#avatars = new Map(users.map(user => [user.key, avatarOf(user)]));
    const more = rest > 0 ? [this.#more.update(rest, this.#activeInRest, this.#known !== undefined, locale)] : [];
    this.#focus.update(() => setChildren(this.#list, [...this.#avatars.values(), ...more].map(child => child.element)));
    this.#list.classList.toggle("long", users.length > ONE_LINE_MAX);
    fitLine(this.#list, count > 1);
    setAttributes(this.#list, { "aria-label": count > 0 ? page.settings.strings.avatars : undefined });
    this.#tooltip.refresh();
    this.#userList?.render(locale);

    // A new observation reports once after the next layout, even if the size stays.
    this.#resizes?.disconnect();
    if (count > 1) {
      this.#resizes?.observe(this.#list);
    }
  }

  #toggleUserList(): void {
    if (this.#userList) {
      this.#userList.close();
    } else if (this.#known) {
      const firstRow = this.#known.users.findIndex(({ key }) => key === this.users.at(-1)?.key) + 1;
      this.#userList = new UserList(this.#more.element, this.#known, firstRow, localeOf(this), () => (this.#userList = undefined));
      this.#tooltip.refresh();
    }
  }

  #markLineEnds(): void {
    const children = Array.from(this.#list.children) as HTMLElement[];
    const tops = children.map(child => child.offsetTop);
    children.forEach((child, index) => child.classList.toggle("line-end", (tops[index + 1] ?? -Infinity) > tops[index]!));
  }
}
