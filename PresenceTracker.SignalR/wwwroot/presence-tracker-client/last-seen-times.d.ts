import type { FriendsList } from "./friends-list.js";
import type { Reconciler, Step, Subscription } from "./reconciler.js";
import type { RefusedError } from "./refused-error.js";
import { Retry } from "./retry.js";
/** Keeps the last-seen times of offline friends up to date, with one query for all the keys that lack one. */
export declare class LastSeenTimes implements Subscription {
    #private;
    readonly retries: readonly Retry[];
    error: RefusedError | undefined;
    constructor(friends: FriendsList, reconciler: Reconciler, notify: () => void);
    get(key: string): Date | undefined;
    /** @param keys Keys that are also on the friends list. */
    setKeys(keys: readonly string[]): void;
    reset(): void;
    /** Servers before 0.5 send no event when they hide or reveal an offline key. */
    accessMayHaveChanged(): void;
    nextStep(): Step | undefined;
    publish(): void;
}
