import { TopicElement } from "./topic-element.js";
/**
 * `<presence-status>` shows whether a user is online, or when they were last seen. With a topic, it also shows away and busy.
 * @tag presence-status
 * @cssprop --presence-online-color
 * @cssprop --presence-away-color
 * @cssprop --presence-busy-color
 */
export declare class PresenceStatusElement extends TopicElement {
    #private;
    constructor();
    /** The key of the page's own user, which the other elements call `user`. */
    get viewer(): string | null;
    set viewer(value: string | null | undefined);
}
