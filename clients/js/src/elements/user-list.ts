import type { PageRange } from "../common/types.js";
import { layOut, type ListContent, type ListRow, ScrollFollower } from "../scroll-follower.js";
import type { PageSnapshot } from "../store/hook-views.js";
import { Avatar } from "./avatar.js";
import { consume, createPart, setAttributes, setChildren, setText } from "./dom.js";
import { formatList } from "./language.js";
import { Overlay } from "./overlay.js";
import { page } from "./page.js";
import { toElementUser } from "./profile.js";
import type { FirstUsers, Reader } from "./reader.js";

const ROW_PX = 44;
const HEIGHT_PX = 330;
const ROWS_MIN = 3;

let listsOpened = 0;

export const USER_LIST_STYLES = `
  .popup {
    --size: 32px; --rest: 100vh; width: 260px; max-height: min(${HEIGHT_PX}px, var(--rest), 50vh - 24px); padding: 0;
    overflow: hidden auto; overscroll-behavior: contain;
    border: 1px solid #8886; border-radius: 8px; background: Canvas; color: CanvasText; box-shadow: 0 4px 16px #0003;
    font-size: 14px; font-weight: 400; text-align: start; cursor: default; outline-offset: -1px;
  }
  .rows { display: block; position: relative }
  .row { position: absolute; display: grid; grid: auto auto / auto 1fr; gap: 0 10px; align-content: center; align-items: center;
    inset-inline: 0; height: ${ROW_PX}px; padding: 0 12px }
  .row .avatar { grid-row: span 2; font-weight: 600; line-height: 1 }
  .name, .details { justify-self: start; max-width: 100%; overflow: hidden; white-space: nowrap; text-overflow: ellipsis;
    unicode-bidi: plaintext }
  .name:last-child { grid-row: span 2 }
  .details { font-size: 12px; opacity: .75 }
  .notice:not(:empty) { display: block; position: sticky; bottom: 0; padding: 8px 12px; background: inherit; white-space: normal }`;

/** The open list of everyone in a topic. It loads only the rows near its scroll position. */
export class UserList {
  readonly #id = listsOpened++;
  readonly #rows = createPart("rows", { role: "list" });
  readonly #notice = createPart("notice", { role: "alert" });
  readonly #popup = createPart("popup", { role: "dialog" }, this.#rows, this.#notice);
  readonly #overlay = new Overlay(this.#popup, "below");
  readonly #follower = new ScrollFollower(this.#popup, ROW_PX, range => {
    this.#range = range;
    page.scheduleUpdate();
  });
  readonly #button: HTMLElement;
  readonly #closed: () => void;
  #rowsById = new Map<string, Row>();
  #loaded: Omit<PageSnapshot, "isLoading" | "error"> = { users: [], offset: 0, total: 0, status: "pending" };
  #hasFailed = false;

  // Undefined until the list has been drawn and measured.
  #range: PageRange | undefined;

  // A hub can allow offsets but not anchors. The list then scrolls without them.
  #anchorError: Error | undefined;

  /**
   * @param first Shown until the server's rows arrive, and instead of them if it rejects the query.
   * @param firstRow The index at which a list opens if it is too long to show at once.
   */
  constructor(button: HTMLElement, first: FirstUsers, firstRow: number, locale: string, closed: () => void) {
    this.#button = button;
    this.#closed = closed;
    button.getRootNode().appendChild(this.#popup);
    button.setAttribute("aria-expanded", "true");
    const options = this.#overlay.showAt(button);
    addEventListener("pointerdown", this.#closeIfOutside, options);
    addEventListener("focusin", this.#closeIfOutside, options);
    addEventListener("keydown", this.#closeOnEscape, options);
    this.#popup.addEventListener("click", consume);
    this.#useFirst(first);

    // A popup that is higher than the remaining rows could not scroll the first of them to its top.
    if (first.count * ROW_PX > HEIGHT_PX) {
      this.#popup.style.setProperty("--rest", `${Math.max(first.count - firstRow, ROWS_MIN) * ROW_PX + 2}px`);
    }

    this.render(locale);
    this.#popup.scrollTop = firstRow * ROW_PX;
    this.render(locale); // Requests the rows at that position, instead of those at the top.
    this.#follower.start();
    this.#popup.focus({ preventScroll: true });
  }

  /** Returns what `render` depends on. */
  read(reader: Reader, topic: string, first: FirstUsers): unknown {
    const view = this.#range && reader.range(topic, this.#range, this.#id);
    if (this.#range?.anchor !== undefined) {
      this.#anchorError ??= view?.error;
    }

    this.#hasFailed = view?.error !== undefined && view.error !== this.#anchorError;
    if (view?.total) {
      this.#loaded = view;
    } else {
      this.#useFirst(first);
    }

    return [this.#content, this.#hasFailed, this.#anchorError];
  }

  render(locale: string): void {
    const [{ rows, height }, { strings }] = [this.#content, page.settings];
    this.#rowsById = new Map(rows.map(row => [row.id, (this.#rowsById.get(row.id) ?? new Row()).update(row, height / ROW_PX, locale)]));
    this.#rows.style.height = `${height}px`;
    this.#popup.setAttribute("aria-label", strings.avatars);
    setChildren(this.#rows, Array.from(this.#rowsById.values(), row => row.element));
    setText(this.#notice, this.#hasFailed ? strings.listFailed : "");
    this.#overlay.place();
    this.#follower.drawn(this.#anchorError ? { users: [], offset: 0 } : this.#loaded);
  }

  close(): void {
    if (this.#popup.matches(":focus")) {
      this.#button.focus({ preventScroll: true });
    }

    this.#button.setAttribute("aria-expanded", "false");
    this.#follower.stop();
    this.#overlay.hide();
    this.#popup.remove();
    this.#closed();
    page.scheduleUpdate();
  }

  get #content(): ListContent {
    return layOut(this.#loaded, this.#range ?? { limit: 0 }, ROW_PX);
  }

  #useFirst({ users, count }: FirstUsers): void {
    this.#loaded = { users, offset: 0, total: count, status: "pending" };
  }

  readonly #closeOnEscape = (event: KeyboardEvent): void => {
    if (event.key === "Escape") {
      consume(event);
      this.close();
    }
  };

  readonly #closeIfOutside = (event: Event): void => {
    if (!event.composedPath().some(target => target === this.#popup || target === this.#button)) {
      this.close();
    }
  };
}

/** One user, or a placeholder while the row is loading. */
class Row {
  readonly element = createPart("row", { role: "listitem" });
  readonly #avatar = new Avatar({ "aria-hidden": "true" });
  readonly #name = createPart("name");
  readonly #details = createPart("details");

  update({ user: listed, index, top }: ListRow, total: number, locale: string): this {
    const user = listed && toElementUser(listed);
    const details = user ? [formatList(user.activities, locale), user.status && page.settings.strings[user.status]].filter(Boolean) : [];
    this.element.style.top = `${top}px`;
    setAttributes(this.element, { "aria-posinset": `${index + 1}`, "aria-setsize": `${total}` });
    setText(this.#name, user?.name ?? "…");
    setText(this.#details, details.join(" · "));
    const avatar = user ? [this.#avatar.update(user, locale).element] : [];
    setChildren(this.element, [...avatar, this.#name, ...(details.length > 0 ? [this.#details] : [])]);
    return this;
  }
}
