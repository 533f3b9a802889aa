import type { AnyMeta, PageFilter } from "./common/types.js";
import { Unproxied } from "./common/unproxied.js";
import type { PresenceClient } from "./presence-client.js";
import { type ListContent, type ListOptions } from "./scroll-follower.js";
import type { PageView } from "./views.js";
export interface ScrollingListOptions<TMeta extends object = AnyMeta> extends ListOptions {
    /** The element that scrolls. It needs a limited height. */
    element: HTMLElement;
    /** Draws the rows inside the element. It must update the DOM before it returns. */
    render: (content: ListContent<TMeta>) => void;
}
/** A virtual list of a topic's users. It loads the rows near the scroll position, and keeps the reader's place when users join or leave. */
export declare class ScrollingList<TMeta extends object = AnyMeta> extends Unproxied {
    #private;
    /** The underlying view, for its `total`, `groups`, `status` and `error`. The list sets its range. */
    readonly page: PageView<TMeta>;
    constructor(client: PresenceClient, topic: string, { element, rowHeight, render, ...filter }: ScrollingListOptions<TMeta>);
    /** Replaces the search, the prefix and the group, and scrolls to the top. */
    setFilter(filter: PageFilter): void;
    /** Closes the view, and stops rendering. */
    close(): void;
}
