import { coalesce } from "../common/coalesce.js";
import type { TopicMessage } from "../common/types.js";
import { anchorAt, type Anchors, areValid, type Clips, isCovered, locate } from "./anchor.js";
import { isSet, readFlag } from "./attributes.js";
import { ContentIndex } from "./content-index.js";
import { Cursor, CURSOR_STYLES, EXPIRE_MS, type Pointer } from "./cursor.js";
import { CursorSender, type Position } from "./cursor-sender.js";
import { createPart, setChildren } from "./dom.js";
import { type Declaration, page } from "./page.js";
import type { Content } from "./presence-element.js";
import { toElementUser } from "./profile.js";
import type { Reader } from "./reader.js";
import { TimeBudget } from "./time-budget.js";
import { TopicElement } from "./topic-element.js";
import type { PresenceChange } from "./types.js";

// The server knows this name. It withholds such messages of hidden users, and sends a slow client only the latest.
const MESSAGE = "presence-cursor";

// No event reports that content has moved, as when an image loads or a panel opens.
const FOLLOW_MS = 100;

/** The last position of each user, from which an element continues after a swap. */
type Positions = Map<string, Pointer & { receivedAt: number }>;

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
  static readonly #connected = new Set<PresenceCursorsElement>();

  // The user can stay listed through their next page. The connection closes on this event too, so this listener must be added first.
  static {
    globalThis.addEventListener?.("pagehide", () => this.#connected.forEach(element => element.#room?.sender.hideNow()), { capture: true });
  }

  readonly #layer = createPart("layer");
  readonly #cursors = new Map<string, Cursor>();
  readonly #content = new ContentIndex(this);
  readonly #hitTests = new TimeBudget(0.02);
  #followTimer: ReturnType<typeof setTimeout> | undefined;
  #room: { positions: Positions; sender: CursorSender; presences: number } | undefined;
  #isListed = false;
  #pointer: PointerEvent | undefined;
  #whileConnected: AbortController | undefined;

  constructor() {
    super(STYLES, "anchored");
    this.root.append(document.createElement("slot"), this.#layer);
  }

  /** Whether cursors point at the same character, field or element for every user, instead of at the same fraction of this element. */
  get anchored(): boolean {
    return isSet(this, "anchored");
  }

  set anchored(value: boolean) {
    this.reflect("anchored", value);
  }

  /** @internal */
  override connectedCallback(): void {
    super.connectedCallback();
    PresenceCursorsElement.#connected.add(this);
    const { signal } = (this.#whileConnected = new AbortController());
    this.addEventListener("pointermove", event => event.isPrimary && this.#share(event), { signal, capture: true });
    this.addEventListener("pointerleave", () => this.#share(undefined), { signal });
    document.addEventListener("visibilitychange", () => this.#share(undefined), { signal });
    [document, this.getRootNode()].forEach(root => root.addEventListener("scroll", this.#handleScroll, { signal, capture: true }));
    addEventListener("resize", this.#followAnchors, { signal });
    this.#followAnchors();
  }

  /** @internal */
  override disconnectedCallback(): void {
    super.disconnectedCallback();
    PresenceCursorsElement.#connected.delete(this);
    this.#whileConnected?.abort();
    this.#share(undefined);
  }

  /** @internal */
  protected override readAttributes(): Declaration {
    readFlag(this, "anchored");
    return super.readAttributes();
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
      this.#placeAnchoredCursors();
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
    this.#cursors.forEach((cursor, key) => cursor.pointer || this.#cursors.delete(key));
    const users = listed.filter(({ key }) => key !== self && this.#cursors.get(key)?.isVisible).map(toElementUser);
    return { users, count: users.length };
  }

  /** A movement changes only its own cursor. The page is updated when a cursor appears or disappears. @internal */
  protected override receive({ name, payload, sender }: TopicMessage): void {
    if (name !== MESSAGE || !sender) {
      return;
    }

    const anchors = this.anchored && (payload as Partial<Anchors> | null)?.anchor !== undefined ? (payload as Anchors) : undefined;
    if (isPosition(payload) && (!anchors || areValid(anchors))) {
      const pointer = { x: payload.x, y: payload.y, anchors, receivedAt: performance.now() };
      this.#room?.positions.set(sender, pointer);
      this.#move(sender, pointer);
    } else {
      this.#room?.positions.delete(sender);
      this.#cursors.get(sender)?.end();
    }
  }

  /** @internal */
  protected render({ users }: PresenceChange): void {
    setChildren(this.#layer, users.flatMap(user => this.#cursors.get(user.key)?.label(user).element ?? []));
  }

  #share(pointer: PointerEvent | undefined): void {
    this.#pointer = pointer;
    const position = pointer && rounded(positionIn(this.#layer.getBoundingClientRect(), pointer));
    this.#room?.sender.moveTo(isPosition(position) ? position : null);
  }

  // A child that scrolls under a resting pointer changes only the anchor.
  readonly #handleScroll = (): void => {
    this.#share(this.#pointer);
    if (this.anchored) {
      this.#room?.sender.repeat();
      this.#followAnchors();
    }
  };

  #move(key: string, pointer: Pointer): void {
    const cursor = this.#cursors.get(key) ?? new Cursor(page.scheduleUpdate);
    this.#cursors.set(key, cursor);
    cursor.receive(pointer);
    if (pointer.anchors) {
      this.#followAnchors();
    } else {
      cursor.moveTo(pointer);
    }
  }

  readonly #followAnchors = coalesce(() => this.#placeAnchoredCursors(), run => requestAnimationFrame(run));

  /** Measures all before it moves any, so that the browser lays the page out only once. The cursors take turns at hit tests. */
  #placeAnchoredCursors(): void {
    const cursors = [...this.#cursors.values()].filter(cursor => cursor.pointer?.anchors).sort((a, b) => a.hitTest.at - b.hitTest.at);
    clearTimeout(this.#followTimer);
    if (cursors.length > 0 && this.isConnected) {
      const box = this.#layer.getBoundingClientRect();
      const clips: Clips = new Map();
      const positions = cursors.map(cursor => {
        const point = locate(this.#content, cursor.pointer!.anchors!, clips);
        if (point && this.#hitTests.isAvailable) {
          this.#hitTests.spend(() => (cursor.hitTest = { isCovered: isCovered(this.#content, point), at: performance.now() }));
        }

        return point && !cursor.hitTest.isCovered && positionIn(box, point);
      });
      positions.forEach((position, index) => cursors[index]!.moveTo(isPosition(position) ? position : undefined));
      this.#followTimer = setTimeout(this.#followAnchors, FOLLOW_MS);
    }
  }

  #createSender(topic: string): CursorSender {
    let isShown = false;
    return new CursorSender(async position => {
      if (position ? this.join && this.#isListed && this.state !== "invalid" : isShown) {
        isShown = position !== null;
        const anchors = position && this.anchored && this.#pointer && anchorAt(this.#content, this.#pointer.clientX, this.#pointer.clientY);
        await page.send(topic, MESSAGE, anchors ? { ...position, ...anchors } : position);
      }
    });
  }
}

function positionIn({ left, top, width, height }: DOMRect, { clientX, clientY }: { clientX: number; clientY: number }): Position {
  return { x: (clientX - left) / width, y: (clientY - top) / height };
}

const rounded = ({ x, y }: Position): Position => ({ x: Number(x.toFixed(4)), y: Number(y.toFixed(4)) });

function isPosition(value: unknown): value is Position {
  const { x, y } = (value ?? {}) as Partial<Record<keyof Position, unknown>>;
  return [x, y].every(fraction => typeof fraction === "number" && fraction >= 0 && fraction <= 1);
}
