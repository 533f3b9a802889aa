import type { Reconciler, Step, Subscription } from "./reconciler.js";
import { RefusedError } from "./refused-error.js";
import { Retry } from "./retry.js";
import { ViewContent, type ViewQuery } from "./view-content.js";
import type { ViewRouter } from "./view-router.js";
export interface ViewObserver {
    contentChanged(): void;
    statusMayHaveChanged(): void;
}
/** The subscription behind one of the application's views. A long list of keys or topics needs several views on the server. */
export declare class ViewSubscription implements Subscription {
    #private;
    readonly retries: readonly Retry[];
    /** Whether the content is that of the desired queries, and is up to date or being restored by a move. */
    isActive: boolean;
    constructor(reconciler: Reconciler, router: ViewRouter, observer: ViewObserver);
    get error(): RefusedError | undefined;
    get hasQuery(): boolean;
    get hasContent(): boolean;
    contentOf(partIndex: number): ViewContent | undefined;
    /** @param queries The query of each part. A part without one is closed. */
    setQueries(queries: readonly (ViewQuery | undefined)[]): void;
    reset(): void;
    nextStep(): Step | undefined;
    publish(): void;
}
