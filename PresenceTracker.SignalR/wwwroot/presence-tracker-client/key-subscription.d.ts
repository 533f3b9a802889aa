import type { HubEvents } from "./connection.js";
import type { Reconciler, Step, Subscription } from "./reconciler.js";
import { RefusedError } from "./refused-error.js";
import { Retry } from "./retry.js";
import type { SubscriptionStatus } from "./types.js";
export interface KeyObserver {
    changed(key: string, isOnline: boolean): void;
    failed(error: RefusedError): void;
    statusChanged(): void;
}
/** The subscription behind the friends list. */
export declare class KeySubscription implements Subscription {
    #private;
    readonly online: Set<string>;
    readonly retries: readonly Retry[];
    status: SubscriptionStatus;
    error: RefusedError | undefined;
    /** Called when the server has sent the state of all keys. */
    onState: () => void;
    constructor(reconciler: Reconciler, observer: KeyObserver);
    get hasState(): boolean;
    /** Whether the server is reporting this key's changes. */
    serves(key: string): boolean;
    setKeys(keys: ReadonlySet<string>): void;
    handleEventsOf(hub: HubEvents): void;
    reset(): void;
    nextStep(): Step | undefined;
    publish(): void;
}
