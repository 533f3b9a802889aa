import { TopicElement } from "./topic-element.js";
/**
 * `<presence-avatars>` shows the first users of a topic, and counts the others. The count opens the list of everyone.
 * @tag presence-avatars
 * @cssprop --presence-size
 * @cssprop --presence-overlap
 * @cssprop --presence-activity-color
 * @cssprop --presence-away-color
 * @cssprop --presence-busy-color
 */
export declare class PresenceAvatarsElement extends TopicElement {
    #private;
    constructor();
    /** The number of avatars to show, from 1 to 100. Default: 5. */
    get max(): number;
    set max(value: number | undefined);
    /** Whether to omit the page's own user. */
    get excludeSelf(): boolean;
    set excludeSelf(value: boolean);
    /** `list` makes "+12" a button that opens the list of everyone. With `count`, it is plain text. Default: `list`. */
    get overflow(): "list" | "count";
    set overflow(value: "list" | "count" | undefined);
}
