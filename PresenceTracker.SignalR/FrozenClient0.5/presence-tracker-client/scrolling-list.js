import { passive } from "./listeners.js";
import { checkRowHeight, FIRST_RANGE, layOut, ScrollFollower } from "./scroll-follower.js";
import { Unproxied } from "./unproxied.js";
/** A virtual list of a topic's users. It loads the rows near the scroll position, and keeps the reader's place when users join or leave. */
export class ScrollingList extends Unproxied {
    /** The underlying view, for its `total`, `groups`, `status` and `error`. The list sets its range. */
    page;
    #follower;
    #filter;
    constructor(client, topic, { element, rowHeight, render, ...filter }) {
        super();
        checkRowHeight(rowHeight);
        let range = FIRST_RANGE;
        const draw = () => {
            if (this.page.status !== "ended") {
                render(layOut(this.page, range, rowHeight));
                this.#follower.drawn(this.page);
            }
        };
        this.#filter = filter;
        this.#follower = new ScrollFollower(element, rowHeight, next => {
            range = next;
            this.page.setRange({ ...this.#filter, ...range });
            queueMicrotask(draw);
        });
        this.page = client.watchPage(topic, { ...filter, ...range });
        this.page.addListener("change", draw);
        this.page.addListener("status", passive(draw));
    }
    /** Replaces the prefix and the group, and scrolls to the top. */
    setFilter(filter) {
        this.#filter = filter;
        this.#follower.restart();
    }
    /** Closes the view, and stops rendering. */
    close() {
        this.#follower.stop();
        this.page.close();
    }
}
