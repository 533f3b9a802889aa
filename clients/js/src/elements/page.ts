import { coalesce } from "../common/coalesce.js";
import { Log } from "../common/log.js";
import type { TopicMessage } from "../common/types.js";
import { Connector } from "./connector.js";
import { IdleWatchers } from "./idle-watchers.js";
import { Reader } from "./reader.js";
import { type Settings, toSettings } from "./settings.js";
import type { SharedConnection } from "./shared-connection.js";
import type { ElementOptions } from "./types.js";
import { Viewport } from "./viewport.js";

// A removed element keeps its subscriptions for this long, because a swap or a transition can add its successor later.
const SWAP_MS = 500;

// Two such lists, as during a swap, fit the server's default limits for watched keys and previews.
const EAGER_ELEMENTS_MAX = 400;

/** How an element takes part in a topic. */
export interface Membership {
  topic: string;
  join: boolean;
  meta: object | undefined;
  idleAfterSeconds: number | undefined;
}

/** What an element's attributes mean for the page. */
export interface Declaration {
  readonly membership?: Membership;

  /** The page's user, if the element names one. Empty after a sign-out. */
  readonly user: string | undefined;
}

/** An element with valid attributes. */
export interface Participant extends Declaration {
  /** @param reader Undefined if the element has to wait. */
  update(reader: Reader | undefined, connection: SharedConnection | undefined, connectionError: Error | undefined): void;
  receive(message: TopicMessage): void;
}

/** Updates all elements together, in a microtask after any change, so that the server sees only the outcome of a swap. */
class Page {
  defaultUrl = "/hubs/presence";
  settings: Settings = toSettings({});
  readonly log: Log = new Log();
  readonly scheduleUpdate: () => void = coalesce(() => this.#update());
  readonly #updateAfterTimers = coalesce(this.scheduleUpdate, run => setTimeout(run));
  readonly #viewport = new Viewport(this.scheduleUpdate);
  readonly #idle = new IdleWatchers(this.scheduleUpdate);
  readonly #connector = new Connector({
    changed: this.scheduleUpdate,
    received: (topic, message) => this.#participants.forEach(each => each.membership?.topic === topic && each.receive(message)),
  });

  // The most recently added or changed element is last.
  readonly #participants = new Map<Element, Participant>();

  // The latest reader of each element, and of those that were just removed.
  readonly #readers = new Map<Element, Reader>();
  readonly #departed = new Set<Reader>();
  #user: string | undefined;

  // The elements that were added, or whose user has changed, since the last update.
  readonly #arrivals: Declaration[] = [];

  configure(options: ElementOptions): void {
    this.settings = toSettings({ ...this.settings, ...options });
    this.scheduleUpdate();
  }

  put(element: Element, participant: Participant): void {
    const previous = this.#participants.get(element);
    if (!previous || previous.user !== participant.user) {
      this.#arrivals.push(participant);
    }

    this.#participants.delete(element);
    this.#participants.set(element, participant);
    this.scheduleUpdate();
  }

  remove(element: Element): void {
    const reader = this.#readers.get(element);
    this.#participants.delete(element);
    this.#readers.delete(element);
    this.#viewport.forget(element);
    if (reader) {
      this.#departed.add(reader);
      setTimeout(() => this.#departed.delete(reader) && this.#updateAfterTimers(), SWAP_MS);
    }

    this.scheduleUpdate();
  }

  async send(topic: string, name: string, payload: unknown): Promise<void> {
    await this.#connector.current?.send(topic, name, payload);
  }

  #update(): void {
    if (this.#participants.size > 0) {
      this.#updateElements();
    } else if (this.#departed.size === 0) {
      this.#connector.release();
    }

    if (this.#departed.size === 0) {
      this.#idle.keepOnly(Array.from(this.#participants.values(), ({ membership }) => membership?.idleAfterSeconds));
    }

    const readers = [...this.#readers.values(), ...this.#departed];
    this.#connector.current?.keepOnly(new Set(readers.flatMap(reader => [...reader.requestIds])));
  }

  #updateElements(): void {
    const memberships = [...this.#participants.values()].flatMap(({ membership }) => membership ?? []);
    const metas = mergeMetas(memberships, this.#idle);
    this.#chooseUser(this.#arrivals.splice(0));
    const connection = this.#connector.connect(this.settings, this.defaultUrl, this.#user);
    const error = connection?.error;
    for (const [element, participant] of this.#participants) {
      const { membership } = participant;
      const reader = connection && (membership?.join || this.#shouldLoad(element)) ? new Reader(connection, this.#user) : undefined;
      if (reader) {
        this.#readers.set(element, reader);
      } else {
        this.#readers.delete(element);
      }

      if (membership?.join) {
        reader?.join(membership.topic, metas.get(membership.topic));
      }

      this.log.guard(() => participant.update(reader, connection, error));
    }
  }

  #shouldLoad(element: Element): boolean {
    return this.#participants.size <= EAGER_ELEMENTS_MAX || (this.#viewport.isNear(element) ?? this.#readers.has(element));
  }

  /** After a sign-in, a part of the page that was not swapped can still name the previous user. So the newest element wins. */
  #chooseUser(arrivals: readonly Declaration[]): void {
    const users = [...this.#participants.values()].flatMap(({ user }) => user ?? []);
    const newest = arrivals.flatMap(({ user }) => user ?? []).at(-1);

    // A template can also omit the attribute after a sign-out.
    if (newest !== undefined || (users.length === 0 && arrivals.some(({ membership }) => membership))) {
      this.#user = newest || undefined;
    }

    const other = users.find(user => user !== newest);
    if (newest !== undefined && other !== undefined) {
      this.log.errorOnce(new TypeError(`A page has one user, but its elements name "${other}" and "${newest}". Using the latter.`));
    }
  }
}

/** A connection has one presence in a topic, however many elements join it. */
function mergeMetas(memberships: readonly Membership[], watchers: IdleWatchers): Map<string, object> {
  const metas = new Map<string, { idle?: unknown }>();
  memberships.forEach(({ topic, join, meta }) => join && meta && metas.set(topic, { ...metas.get(topic), ...meta }));
  for (const { topic, join, idleAfterSeconds } of memberships) {
    if (join && idleAfterSeconds) {
      const meta = metas.get(topic);
      metas.set(topic, { ...meta, idle: watchers.isIdleAfter(idleAfterSeconds) || meta?.idle === true });
    }
  }

  return metas;
}

/** Global, so that a second copy of this script configures the elements that the first has defined. */
export const page: Page = ((globalThis as Record<symbol, Page>)[Symbol.for("presence-tracker-client/elements")] ??= new Page());
