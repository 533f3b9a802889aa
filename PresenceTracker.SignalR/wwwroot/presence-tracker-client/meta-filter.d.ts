/** A committed render of a component that calls `usePresence`. */
export interface Render {
    metaJson: string | undefined;
    /** In milliseconds. */
    time: number;
    /** `presence` if an event from the server may have caused the render, and `probe` if a filter asked for it. */
    cause: "application" | "presence" | "probe";
}
/**
 * Decides which renders publish their meta. A meta such as `{ at: Date.now() }` differs in every render, and publishing it causes the next
 * render. Ignoring the renders that presence events cause would end that loop, but would lose a real change that React batches with one.
 * So after such a render the filter asks for another, a probe: a real change keeps its value, and a timestamp or random number does not.
 */
export declare class MetaFilter {
    #private;
    decide(render: Render): "publish" | "probe" | "skip";
}
