import type { AnyMeta, PageFilter, PresenceUser } from "./common/types.js";
export interface ListOptions extends PageFilter {
    /** The height of every row, as a positive number of CSS pixels. */
    rowHeight: number;
}
export interface ListRow<TMeta extends object = AnyMeta> {
    /** Identifies the row for rendering, as in React's `key`. */
    id: string;
    /** The position in the whole list, from zero. */
    index: number;
    /** The distance from the top of the list, in CSS pixels. */
    top: number;
    /** Undefined while the row is loading. Draw a placeholder. */
    user: PresenceUser<TMeta> | undefined;
}
/** What a scrolling list should draw. */
export interface ListContent<TMeta extends object = AnyMeta> {
    /** The rows near the scroll position, from top to bottom. */
    rows: readonly ListRow<TMeta>[];
    /** The height of the whole list, in CSS pixels. */
    height: number;
}
