import { ConnectionLostError } from "../common/connection-lost-error.js";
import type { TopicMessage } from "../common/types.js";
import type { PresenceClient } from "../presence-client.js";
import { PresenceStore } from "../store/presence-store.js";
import { OwnUserId } from "./own-user-id.js";

const REMOVAL_TIMEOUT_MS = 5000;

/** A request in the store, which all elements that need it share. It outlives an element that a swap replaces. */
export interface SharedRequest {
  readonly version: string | undefined;
  readonly remove: () => void;

  /** Whether its data has arrived since the last disconnect. The client keeps older data, which an element must not show. */
  isCurrent: boolean;

  /** See `Reader.keep`. */
  kept?: object;

  /** Whether it is removed when the connection reaches a limit, even if its element has left the page. */
  givesWay?: boolean;
}

export interface Observer {
  changed(): void;
  received(topic: string, message: TopicMessage): void;
}

/** The connection of a page's elements, and what they have requested on it. */
export class SharedConnection {
  readonly client: PresenceClient;
  readonly store: PresenceStore;
  readonly observer: Observer;

  /** The avatars that have more users than they show, oldest first. See `Reader.withNextUsers`. */
  readonly overflowing = new Set<string>();

  /** Whether a view of an element or of the application has exceeded a limit of the server. Optional views then give way. */
  hasReachedLimit = false;
  readonly #closeStore: () => void;
  readonly #requests = new Map<string, SharedRequest>();
  #ownUserId: OwnUserId | undefined;

  // Set while the server has not confirmed the removal of a request that gives way.
  #room: Promise<void> | undefined;

  constructor(client: PresenceClient, observer: Observer) {
    this.client = client;
    this.observer = observer;
    this.store = new PresenceStore(() => client);
    this.#closeStore = this.store.open();
    this.store.subscribe(() => {
      if (!this.isOpen) {
        this.#requests.forEach(request => (request.isCurrent = false));
      }

      observer.changed();
    });
    client.viewRouter.makeRoom = () => this.#makeRoom();
  }

  /** Not the client's status, which stays `connected` in the back/forward cache. */
  get isOpen(): boolean {
    return this.client.reconciler.session !== undefined;
  }

  /** Why the connection is not open. Undefined during the first attempt. */
  get error(): Error | undefined {
    const isFirstAttempt = !this.store.client || this.client.status === "connecting";
    const closed = () => (isFirstAttempt ? undefined : new ConnectionLostError("The client is not connected."));
    return this.isOpen ? undefined : (this.client.error ?? closed());
  }

  /** The first use starts the lookup. */
  get ownUserId(): OwnUserId {
    return (this.#ownUserId ??= new OwnUserId(this.client.reconciler, this.client.internalLog, this.observer.changed));
  }

  /** Returns the request with this ID. Calls `add` if there is none, or if its version differs. */
  request(id: string, add: () => () => void, version?: string): SharedRequest {
    const previous = this.#requests.get(id);
    if (previous && previous.version === version) {
      return previous;
    }

    previous?.remove();
    const request = { version, remove: add(), isCurrent: previous?.isCurrent ?? false };
    this.#requests.set(id, request);
    return request;
  }

  keepOnly(ids: ReadonlySet<string>): void {
    for (const [id, request] of this.#requests) {
      if (!ids.has(id)) {
        this.#requests.delete(id);
        request.remove();
        if (request.givesWay) {
          this.#room ??= this.#untilRemoved().finally(() => (this.#room = undefined));
        }
      }
    }
  }

  /** Resolves with the server's reply, and logs a rejection. The elements' state already reports a lost connection. */
  send(topic: string, name: string, payload: unknown): Promise<void> {
    return this.store.send(topic, name, payload).catch((error: Error) => {
      // The null that hides a cursor can follow its user's leave.
      const isObserved = error.name === "ConnectionLostError" || payload === null;
      this.client.internalLog.failure(`Sending "${name}" to ${JSON.stringify(topic)}`, error, { isObserved });
    });
  }

  /** Resolves when the server has confirmed the leaves, or has taken too long. */
  leaveAll(): Promise<void> {
    this.keepOnly(new Set());
    return this.#untilRemoved();
  }

  /** Leaves first, or the user would stay listed for the leave grace. */
  close(): void {
    void this.leaveAll().then(this.#closeStore);
  }

  #makeRoom(): Promise<void> | undefined {
    const required = [...this.#requests].flatMap(([id, { givesWay }]) => (givesWay ? [] : id));
    if (required.length < this.#requests.size) {
      this.hasReachedLimit = true;
      this.keepOnly(new Set(required));
      this.observer.changed();
    }

    return this.#room;
  }

  async #untilRemoved(): Promise<void> {
    const { reconciler } = this.client;
    await undefined; // The store applies removals in a microtask.
    const isConfirmed = () => reconciler.isIdle && ![...reconciler.subscriptions].some(each => each.nextStep()?.kind === "remove");
    await reconciler.until(() => !this.isOpen || isConfirmed(), REMOVAL_TIMEOUT_MS);
  }
}
