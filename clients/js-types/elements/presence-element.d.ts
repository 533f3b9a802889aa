import type { ElementState, ElementUser, PresenceChange } from "./types.js";
declare const Base: typeof HTMLElement;
/**
 * What all presence elements have. They never change their own attributes or children, which a morph or a framework would undo.
 * @fires {CustomEvent<PresenceChange>} presence-change - The state or the users have changed.
 */
export declare abstract class PresenceElement extends Base {
    #private;
    static readonly observedAttributes: readonly string[];
    /** Also available in CSS, as in `presence-avatars:state(disconnected)`. */
    get state(): ElementState;
    /** Why the state is `disconnected`, `rejected` or `invalid`. */
    get error(): PresenceChange["error"];
    /** The users that the element shows. */
    get users(): readonly ElementUser[];
    /** The number of users, including those that `presence-avatars` only counts. */
    get count(): number;
    /** The key of the page's user or, for `presence-status`, of the user to show. */
    get user(): string | null;
    set user(value: string | null | undefined);
}
export {};
