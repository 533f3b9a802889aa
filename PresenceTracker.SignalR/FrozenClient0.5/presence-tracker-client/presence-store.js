import { ConnectionLostError } from "./connection-lost-error.js";
import { HookViews } from "./hook-views.js";
import { LastSeenTimes } from "./last-seen-times.js";
import { passive } from "./listeners.js";
import { Log } from "./log.js";
import { retryDelay } from "./retry-delay.js";
import { LOADING, SharedTopic } from "./shared-topic.js";
const PROBE_DELAY_MS = 10;
const idOf = (topic, mode) => `${mode} ${topic}`;
// Modes that show the same data.
const COUNTERPARTS = {
    join: "watch", watch: "join", joinCount: "watchCount", watchCount: "joinCount", listen: "listen", track: "track",
};
/**
 * Records what the mounted React components need, and makes that the desired state of one client in a microtask. StrictMode and changed
 * props remove a request and add it back synchronously, so the server sees neither. Creating a store has no side effects.
 */
export class PresenceStore {
    /** Undefined until the provider has mounted. */
    client;
    lastSeen;
    views = new HookViews(() => this.#notify());
    /** When the components were last notified of a change, by performance.now(). */
    notifiedAt = -Infinity;
    /** Counts the renders that `requestProbe` has caused. */
    probes = 0;
    /** The log of the latest client. */
    log = new Log();
    #createClient;
    #listeners = new Set();
    // What the components need, oldest first.
    #providers = new Set();
    #topicRequests = new Set();
    #viewRequests = new Set();
    #keyRequests = new Set();
    #topics = new Map();
    #hookKeysJson = "[]";
    #isScheduled = false;
    #isNotifying = false;
    #isProbeScheduled = false;
    #tokenTimer;
    #tokenAttempts = 0;
    constructor(createClient) {
        this.#createClient = createClient;
    }
    subscribe = (listener) => {
        this.#listeners.add(listener);
        return () => void this.#listeners.delete(listener);
    };
    /** Keeps the client running until the returned function is called. */
    open() {
        return this.#add(this.#providers, {});
    }
    /** Joins, watches or listens to the topic until the returned function is called. */
    addTopic(request) {
        return this.#add(this.#topicRequests, request);
    }
    /** Keeps the request in a view until the returned function is called. */
    addView(request) {
        return this.#add(this.#viewRequests, request);
    }
    /** Follows the keys until the returned function is called. */
    addKeys(keys, { withLastSeen = false } = {}) {
        return this.#add(this.#keyRequests, { keys, withLastSeen });
    }
    snapshotOf(topic, mode) {
        // A component that switches between watching and joining keeps its list.
        const counterpart = this.#topics.get(idOf(topic, COUNTERPARTS[mode]))?.snapshot;
        return this.#topics.get(idOf(topic, mode))?.snapshot ?? (counterpart && !counterpart.error ? counterpart : LOADING);
    }
    isOnline(key) {
        return this.client?.friends.online.has(key) ?? false;
    }
    async send(topic, name, payload) {
        // Lets the joins of the same commit go first.
        await undefined;
        if (!this.client) {
            throw new ConnectionLostError("The client is not connected.");
        }
        await this.client.topics.send(topic, name, payload ?? null);
    }
    /** Renders every `usePresence` again shortly, because a meta can come from a parent component. See `MetaFilter`. */
    requestProbe() {
        if (!this.#isProbeScheduled) {
            this.#isProbeScheduled = true;
            setTimeout(() => {
                this.#isProbeScheduled = false;
                this.probes++;
                this.#notify();
            }, PROBE_DELAY_MS);
        }
    }
    /** Tries the new callback if a subscription lacks access. Uses a backoff, because an inline callback changes in every render. */
    tokenCallbackChanged() {
        if (!this.client?.reconciler.needsCredentials) {
            this.#tokenAttempts = 0;
            return;
        }
        this.#tokenTimer ??= setTimeout(() => {
            this.#tokenTimer = undefined;
            this.client?.checkForNewToken();
        }, retryDelay(this.#tokenAttempts++, Math.random()));
    }
    #add(requests, request) {
        requests.add(request);
        this.#schedule();
        return () => {
            requests.delete(request);
            this.#schedule();
        };
    }
    #schedule() {
        if (!this.#isScheduled) {
            this.#isScheduled = true;
            queueMicrotask(() => {
                this.#isScheduled = false;
                this.#apply();
            });
        }
    }
    #apply() {
        if (this.#providers.size === 0) {
            this.#stop();
            return;
        }
        const client = (this.client ??= this.#start());
        client.reconciler.run(() => {
            this.#applyTopics(client);
            this.#applyKeys(client);
            this.views.apply(client, this.#viewRequests);
        });
    }
    #start() {
        const client = this.#createClient();
        this.log = client.internalLog;
        this.lastSeen = new LastSeenTimes(client.friends, client.reconciler, this.#notify);
        client.addListener("status", passive(this.#notify));
        client.friends.addListener("change", this.#notify);
        client.friends.addListener("status", passive(this.#notify));
        if (client.status === "stopped") {
            client.start();
        }
        this.#notify();
        return client;
    }
    #stop() {
        this.client?.stop().catch(this.log.error);
        this.client?.friends.setHookKeys([]);
        this.lastSeen?.setKeys([]);
        this.#topics.forEach(shared => shared.leave());
        this.#topics.clear();
        this.views.closeAll();
        this.#hookKeysJson = "[]";
        clearTimeout(this.#tokenTimer);
        this.client = this.lastSeen = this.#tokenTimer = undefined;
    }
    #applyTopics(client) {
        const groups = new Map();
        for (const request of this.#topicRequests) {
            const id = idOf(request.topic, request.mode);
            groups.set(id, [request, ...(groups.get(id) ?? [])]);
            if (!this.#topics.has(id)) {
                this.#topics.set(id, new SharedTopic(client, request, this.#notify));
            }
        }
        groups.forEach((hooks, id) => this.#topics.get(id).apply(hooks));
        for (const [id, shared] of this.#topics) {
            if (!groups.has(id)) {
                this.#topics.delete(id);
                shared.leave();
            }
        }
    }
    #applyKeys(client) {
        const requests = [...this.#keyRequests];
        const json = JSON.stringify(requests);
        if (json !== this.#hookKeysJson) {
            this.#hookKeysJson = json;
            client.friends.setHookKeys(requests.flatMap(request => request.keys));
            this.lastSeen?.setKeys(requests.flatMap(request => (request.withLastSeen ? request.keys : [])));
        }
    }
    /** Notifies once for all the changes of an event. Otherwise a state with n friends would evaluate n hooks n times. */
    #notify = () => {
        if (!this.#isNotifying) {
            this.#isNotifying = true;
            queueMicrotask(() => {
                this.#isNotifying = false;
                this.notifiedAt = performance.now();
                this.#listeners.forEach(listener => listener());
            });
        }
    };
}
