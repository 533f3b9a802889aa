import type { TopicMessage } from "../common/types.js";
import { Cursor, CURSOR_STYLES } from "./cursor.js";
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

const STYLES = `
  :host { display: block; position: relative }
  .layer { position: absolute; inset: 0; z-index: 10; overflow: clip; container-type: size; pointer-events: none; user-select: none }
  ${CURSOR_STYLES}`;

/** `<presence-cursors>` shows the pointers of a topic's other users over its content. With `join`, it shares this user's. */
export class PresenceCursorsElement extends TopicElement {
  readonly #layer = createPart("layer");
  readonly #cursors = new Map<string, Cursor>();
  #room: { topic: string; sender: CursorSender; presences: number } | undefined;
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
    if (this.#room?.topic !== topic) {
      this.#share(undefined);
      this.#cursors.clear();
      this.#room = { topic, sender: new CursorSender(position => this.#send(topic, position)), presences: 0 };
    }

    reader.listen(topic);
    const [listed, self] = [reader.list(topic), reader.ownKey(topic)];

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
      const cursor = this.#cursors.get(sender) ?? new Cursor(page.scheduleUpdate);
      this.#cursors.set(sender, cursor);
      cursor.moveTo(payload);
    } else {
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

  async #send(topic: string, position: Position | null): Promise<void> {
    if (this.join && this.#isListed && topic === this.topic && this.state !== "invalid") {
      await page.send(topic, MESSAGE, position);
    }
  }
}

function positionIn({ left, top, width, height }: DOMRect, { clientX, clientY }: PointerEvent): Position {
  return { x: Number(((clientX - left) / width).toFixed(4)), y: Number(((clientY - top) / height).toFixed(4)) };
}

function isPosition(value: unknown): value is Position {
  const { x, y } = (value ?? {}) as Partial<Record<keyof Position, unknown>>;
  return [x, y].every(fraction => typeof fraction === "number" && fraction >= 0 && fraction <= 1);
}
