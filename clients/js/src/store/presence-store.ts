import { coalesce } from "../common/coalesce.js";
import { ConnectionLostError } from "../common/connection-lost-error.js";
import { passive } from "../common/listeners.js";
import { Log } from "../common/log.js";
import { retryDelay } from "../connections/retry-delay.js";
import type { PresenceClient } from "../presence-client.js";
import type { View } from "../views.js";
import { openView, updateView, viewIdOf, type ViewRequest } from "./hook-views.js";
import { LastSeenTimes } from "./last-seen-times.js";
import { ResourcePool } from "./resource-pool.js";
import { type HookRequest, LOADING, type Mode, MODES, SharedTopic, type TopicSnapshot } from "./shared-topic.js";

const PROBE_DELAY_MS = 10;

/**
 * Records what React components or custom elements need, and makes that the desired state of one client in a microtask. StrictMode and
 * changed props remove a request and add it back synchronously, so the server sees neither. Creating a store has no side effects.
 */
export class PresenceStore {
  /** Undefined until the provider has mounted. */
  client: PresenceClient | undefined;
  lastSeen: LastSeenTimes | undefined;
  readonly views = new ResourcePool<ViewRequest, View>(viewIdOf);

  /** When the components were last notified, by performance.now(). `usePresence` takes a render soon after as caused by the store. */
  notifiedAt = -Infinity;

  /** Counts the extra renders that `requestProbe` has caused, so that `usePresence` can recognize them. */
  probes = 0;

  /** The log of the latest client. */
  log: Log = new Log();
  readonly #createClient: () => PresenceClient;
  readonly #listeners = new Set<() => void>();

  // What the components need, oldest first. A pool opens one resource for all requests with the same id, and closes it after the last.
  readonly #providers = new Set<object>();
  readonly #topics = new ResourcePool<HookRequest, SharedTopic>(({ topic, mode }) => `${mode} ${topic}`);
  readonly #keyRequests = new Set<{ keys: readonly string[]; withLastSeen: boolean; isOptional: boolean }>();

  #hookKeysJson = "[]";
  readonly #schedule = coalesce(() => this.#apply());
  #tokenTimer: ReturnType<typeof setTimeout> | undefined;
  #tokenAttempts = 0;

  constructor(createClient: () => PresenceClient) {
    this.#createClient = createClient;
  }

  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  };

  /** Keeps the client running until the returned function is called. */
  open(): () => void {
    return this.#add(this.#providers, {});
  }

  /** Joins, watches or listens to the topic until the returned function is called. */
  addTopic(request: HookRequest): () => void {
    return this.#add(this.#topics.requests, request);
  }

  /** Keeps the request in a view until the returned function is called. */
  addView(request: ViewRequest): () => void {
    return this.#add(this.views.requests, request);
  }

  /** Tracks whether the keys (user IDs) are online, until the returned function is called. */
  addKeys(keys: readonly string[], { withLastSeen = false, isOptional = false } = {}): () => void {
    return this.#add(this.#keyRequests, { keys, withLastSeen, isOptional });
  }

  snapshotOf(topic: string, mode: Mode): TopicSnapshot<any> {
    // A component that switches between watching and joining keeps its list.
    const counterpart = this.#topics.get({ topic, mode: MODES[mode].sameDataAs })?.snapshot;
    return this.#topics.get({ topic, mode })?.snapshot ?? (counterpart && !counterpart.error ? counterpart : LOADING);
  }

  isOnline(key: string): boolean {
    return this.client?.friends.online.has(key) ?? false;
  }

  async send(topic: string, name: string, payload: unknown): Promise<void> {
    // Lets the joins of the same commit go first.
    await undefined;
    if (!this.client) {
      throw new ConnectionLostError("The client is not connected.");
    }

    await this.client.topics.send(topic, name, payload ?? null);
  }

  // Publishing a meta causes a render, so a meta like `{ at: Date.now() }` would be published forever. If a meta changes in such a render,
  // `usePresence` first asks here for an extra render (a probe). A real change keeps its value in that one, while a timestamp does not.
  readonly requestProbe = coalesce(() => {
    this.probes++;
    this.#notify();
  }, run => setTimeout(run, PROBE_DELAY_MS));

  /** Tries a new access token callback if a subscription lacks access. Backs off, because an inline callback changes in every render. */
  tokenCallbackChanged(): void {
    if (!this.client?.reconciler.needsCredentials) {
      this.#tokenAttempts = 0;
      return;
    }

    this.#tokenTimer ??= setTimeout(() => {
      this.#tokenTimer = undefined;
      this.client?.checkForNewToken();
    }, retryDelay(this.#tokenAttempts++, Math.random()));
  }

  #add<T>(requests: Set<T>, request: T): () => void {
    requests.add(request);
    this.#schedule();
    return () => {
      requests.delete(request);
      this.#schedule();
    };
  }

  /** `run` holds back hub calls until all changes are made. `hooks` are a topic's requests, which `shared` needs newest first. */
  #apply(): void {
    if (this.#providers.size === 0) {
      this.#stop();
      return;
    }

    const client = (this.client ??= this.#start());
    client.reconciler.run(() => {
      this.#topics.apply(request => new SharedTopic(client, request, this.#notify), (shared, hooks) => shared.apply(hooks.reverse()));
      this.#applyKeys(client);
      this.views.apply(request => this.#observe(openView(client, request)), updateView);
    });
  }

  /** `passive` marks a listener as the library's own, so that it does not count as the application handling errors. */
  #start(): PresenceClient {
    const client = this.#createClient();
    this.log = client.internalLog;
    this.lastSeen = new LastSeenTimes(client.friends, client.reconciler, this.#notify);
    client.addListener("status", passive(this.#notify));
    this.#observe(client.friends);
    if (client.status === "stopped") {
      client.start();
    }

    this.#notify();
    return client;
  }

  #observe<T extends { addListener(event: "change" | "status", listener: () => void): unknown }>(source: T): T {
    source.addListener("change", this.#notify);
    source.addListener("status", passive(this.#notify));
    return source;
  }

  #stop(): void {
    this.client?.stop().catch(this.log.error);
    this.client?.friends.setHookKeys([], this);
    this.lastSeen?.setKeys([]);
    this.#topics.closeAll();
    this.views.closeAll();
    this.#hookKeysJson = "[]";
    clearTimeout(this.#tokenTimer);
    this.client = this.lastSeen = this.#tokenTimer = undefined;
  }

  #applyKeys(client: PresenceClient): void {
    const requests = [...this.#keyRequests];
    const json = JSON.stringify(requests);
    if (json !== this.#hookKeysJson) {
      this.#hookKeysJson = json;
      client.friends.setHookKeys(requests.flatMap(request => request.keys), this, requests.every(request => request.isOptional));
      this.lastSeen?.setKeys(requests.flatMap(request => (request.withLastSeen ? request.keys : [])));
    }
  }

  /** Notifies once for all the changes of an event. Otherwise a state with n friends would evaluate n hooks n times. */
  readonly #notify = coalesce(() => {
    this.notifiedAt = performance.now();
    this.#listeners.forEach(listener => listener());
  });
}
