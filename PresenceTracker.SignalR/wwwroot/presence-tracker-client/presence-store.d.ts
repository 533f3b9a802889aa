import { HookViews, type ViewRequest } from "./hook-views.js";
import { LastSeenTimes } from "./last-seen-times.js";
import { Log } from "./log.js";
import type { PresenceClient } from "./presence-client.js";
import { type HookRequest, type Mode, type TopicSnapshot } from "./shared-topic.js";
/**
 * Records what the mounted React components need, and makes that the desired state of one client in a microtask. StrictMode and changed
 * props remove a request and add it back synchronously, so the server sees neither. Creating a store has no side effects.
 */
export declare class PresenceStore {
    #private;
    /** Undefined until the provider has mounted. */
    client: PresenceClient | undefined;
    lastSeen: LastSeenTimes | undefined;
    readonly views: HookViews;
    /** When the components were last notified of a change, by performance.now(). */
    notifiedAt: number;
    /** Counts the renders that `requestProbe` has caused. */
    probes: number;
    /** The log of the latest client. */
    log: Log;
    constructor(createClient: () => PresenceClient);
    readonly subscribe: (listener: () => void) => (() => void);
    /** Keeps the client running until the returned function is called. */
    open(): () => void;
    /** Joins, watches or listens to the topic until the returned function is called. */
    addTopic(request: HookRequest): () => void;
    /** Keeps the request in a view until the returned function is called. */
    addView(request: ViewRequest): () => void;
    /** Follows the keys until the returned function is called. */
    addKeys(keys: readonly string[], { withLastSeen }?: {
        withLastSeen?: boolean | undefined;
    }): () => void;
    snapshotOf(topic: string, mode: Mode): TopicSnapshot<any>;
    isOnline(key: string): boolean;
    send(topic: string, name: string, payload: unknown): Promise<void>;
    /** Renders every `usePresence` again shortly, because a meta can come from a parent component. See `MetaFilter`. */
    requestProbe(): void;
    /** Tries the new callback if a subscription lacks access. Uses a backoff, because an inline callback changes in every render. */
    tokenCallbackChanged(): void;
}
