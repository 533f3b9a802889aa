import { PresenceElement } from "./presence-element.js";
/** `<presence-status>` shows whether a user is online in any topic, or when they were last seen. */
export declare class PresenceStatusElement extends PresenceElement {
    #private;
    constructor();
    /** The key of the page's own user, which the other elements call `user`. */
    get viewer(): string | null;
    set viewer(value: string | null | undefined);
}
