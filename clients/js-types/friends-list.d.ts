import { RefusedError } from "./common/refused-error.js";
import type { SubscriptionStatus } from "./common/types.js";
import { Unproxied } from "./common/unproxied.js";
/** The events of `FriendsList.addListener`. */
export interface FriendsEvents {
    change: (key: string, isOnline: boolean) => void;
    error: (error: RefusedError) => void;
    status: (status: SubscriptionStatus, error: RefusedError | undefined) => void;
}
/** Tracks which of a list of keys are online, in any topic. The list is subscribed again after each reconnect. */
export declare class FriendsList extends Unproxied {
    #private;
    /** The keys that are online. It keeps its last value while the client is disconnected. */
    get online(): ReadonlySet<string>;
    /** Whether the server is reporting on every key. It is `idle` while the list is empty. */
    get status(): SubscriptionStatus;
    /** Why the status is `retrying` or `failed`. */
    get error(): RefusedError | undefined;
    /** Adds a listener, and returns a function that removes it. An event can have any number of listeners. */
    addListener<TEvent extends keyof FriendsEvents>(event: TEvent, listener: FriendsEvents[TEvent]): () => void;
    /** Sets the callback for a key that comes online or goes offline. `online` is already up to date when it runs. */
    onChange(callback: (key: string, isOnline: boolean) => void): void;
    /**
     * Sets the callback for when the server rejects keys or the whole list, or ends its subscription. The affected keys appear offline, and
     * the client retries with backoff.
     */
    onError(callback: (error: RefusedError) => void): void;
    /** Adds keys and returns immediately; `onChange` reports those that are online. An invalid key is skipped and reported to `onError`. */
    add(...keys: string[]): void;
    /** Removes keys from the list and from `online`, without calling `onChange`. */
    remove(...keys: string[]): void;
    /**
     * Returns when each key was last in any topic, by this computer's clock: now if it is online, undefined if the server does not know. The
     * keys do not have to be on the list. Rejects with a `RefusedError`, or with a `ConnectionLostError` if the client is disconnected.
     */
    lastSeen(...keys: string[]): Promise<Map<string, Date | undefined>>;
}
