import type { TopicMessage } from "../common/types.js";
import { Cursor, CURSOR_STYLES, EXPIRE_MS } from "./cursor.js";
import { CursorSender, type Position } from "./cursor-sender.js";
import { createPart, setChildren } from "./dom.js";
import { page } from "./page.js";
import type { Content } from "./presence-element.js";
import { toElementUser } from "./profile.js";
import type { Reader } from "./reader.js";
import { TopicElement } from "./topic-element.js";
import type { PresenceChange } from "./types.js";

// The server knows this name. It withholds such messages of hidden users, and sends a slow client only the latest.
const MESSAGE = "presence-cursor";

/** The last position of each user, from which an element continues after a swap. */
type Positions = Map<string, Position & { receivedAt: number }>;

const STYLES = `
  :host { display: block; position: relative }
  .layer { position: absolute; inset: 0; z-index: 10; overflow: clip; container-type: size; pointer-events: none; user-select: none }
  ${CURSOR_STYLES}`;

/**
 * `<presence-cursors>` shows the pointers of a topic's other users over its content. With `join`, it shares this user's.
 * @tag presence-cursors
 * @slot - The content that users point at.
 */
export class PresenceCursorsElement extends TopicElement {
  readonly #layer = createPart("layer");
  readonly #cursors = new Map<string, Cursor>();
  #room: { positions: Positions; sender: CursorSender; presences: number } | undefined;
  #isListed = false;
  #pointer: PointerEvent | undefined;
  #whileConnected: AbortController | undefined;

  constructor() {
    super(STYLES);
    this.root.append(document.createElement("slot"), this.#layer);
  }

  /** @internal */
  override connectedCallback(): void {
    super.connectedCallback();
    const { signal } = (this.#whileConnected = new AbortController());
    this.addEventListener("pointermove", event => event.isPrimary && this.#share(event), { signal, capture: true });
    this.addEventListener("pointerleave", () => this.#share(undefined), { signal });
    document.addEventListener("visibilitychange", () => this.#share(undefined), { signal });
    document.addEventListener("scroll", () => this.#share(this.#pointer), { signal, capture: true });
  }

  /** @internal */
  override disconnectedCallback(): void {
    super.disconnectedCallback();
    this.#whileConnected?.abort();
    this.#share(undefined);
  }

  /** @internal */
  protected read(reader: Reader): Content {
    const { topic } = this;
    const positions = reader.keep([MESSAGE, topic], (): Positions => new Map());
    positions.forEach(({ receivedAt }, key) => performance.now() - receivedAt < EXPIRE_MS || positions.delete(key));
    if (this.#room?.positions !== positions) {
      this.#share(undefined);
      this.#cursors.clear();
      this.#room = { positions, sender: this.#createSender(topic), presences: 0 };
      positions.forEach((position, key) => this.#move(key, position));
    } else if (!this.join) {
      this.#share(undefined);
    }

    reader.listen(topic);
    const listed = reader.list(topic);
    const self = reader.ownKey(topic, listed);

    // An invisible user is not in their own list.
    this.#isListed = !reader.isLoading && listed.some(user => user.key === self);

    // A user who has just joined has not received a resting position.
    const presences = this.#isListed ? listed.reduce((sum, user) => sum + user.metas.length, 0) : 0;
    if (presences > this.#room.presences) {
      this.#room.sender.repeat();
    }

    this.#room.presences = presences;
    this.#cursors.forEach((cursor, key) => cursor.isVisible || this.#cursors.delete(key));
    const users = listed.filter(({ key }) => key !== self && this.#cursors.has(key)).map(toElementUser);
    return { users, count: users.length };
  }

  /** A movement changes only its own cursor. The page is updated when a cursor appears or disappears. @internal */
  protected override receive({ name, payload, sender }: TopicMessage): void {
    if (name !== MESSAGE || !sender) {
      return;
    }

    if (isPosition(payload)) {
      this.#room?.positions.set(sender, { x: payload.x, y: payload.y, receivedAt: performance.now() });
      this.#move(sender, payload);
    } else {
      this.#room?.positions.delete(sender);
      this.#cursors.get(sender)?.hide();
    }
  }

  /** @internal */
  protected render({ users }: PresenceChange): void {
    setChildren(this.#layer, users.flatMap(user => this.#cursors.get(user.key)?.label(user).element ?? []));
  }

  #share(pointer: PointerEvent | undefined): void {
    this.#pointer = pointer;
    const position = pointer && positionIn(this.#layer.getBoundingClientRect(), pointer);
    this.#room?.sender.moveTo(isPosition(position) ? position : null);
  }

  #move(key: string, position: Position): void {
    const cursor = this.#cursors.get(key) ?? new Cursor(page.scheduleUpdate);
    this.#cursors.set(key, cursor);
    cursor.moveTo(position);
  }

  #createSender(topic: string): CursorSender {
    let isShown = false;
    return new CursorSender(async position => {
      if (position ? this.join && this.#isListed && this.state !== "invalid" : isShown) {
        isShown = position !== null;
        await page.send(topic, MESSAGE, position);
      }
    });
  }
}

function positionIn({ left, top, width, height }: DOMRect, { clientX, clientY }: PointerEvent): Position {
  return { x: Number(((clientX - left) / width).toFixed(4)), y: Number(((clientY - top) / height).toFixed(4)) };
}

function isPosition(value: unknown): value is Position {
  const { x, y } = (value ?? {}) as Partial<Record<keyof Position, unknown>>;
  return [x, y].every(fraction => typeof fraction === "number" && fraction >= 0 && fraction <= 1);
}
