import { passive } from "./common/listeners.js";
import type { AnyMeta, PageFilter } from "./common/types.js";
import { Unproxied } from "./common/unproxied.js";
import type { PresenceClient } from "./presence-client.js";
import { checkRowHeight, FIRST_RANGE, layOut, type ListContent, type ListOptions, ScrollFollower } from "./scroll-follower.js";
import type { PageView } from "./views.js";

export interface ScrollingListOptions<TMeta extends object = AnyMeta> extends ListOptions {
  /** The element that scrolls. It needs a limited height. */
  element: HTMLElement;

  /** Draws the rows inside the element. It must update the DOM before it returns. */
  render: (content: ListContent<TMeta>) => void;
}

/** A virtual list of a topic's users. It loads the rows near the scroll position, and keeps the reader's place when users join or leave. */
export class ScrollingList<TMeta extends object = AnyMeta> extends Unproxied {
  /** The underlying view, for its `total`, `groups`, `status` and `error`. The list sets its range. */
  readonly page: PageView<TMeta>;
  readonly #follower: ScrollFollower;
  #filter: PageFilter;

  constructor(client: PresenceClient, topic: string, { element, rowHeight, render, ...filter }: ScrollingListOptions<TMeta>) {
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
    this.#follower.start();
    this.page = client.watchPage(topic, { ...filter, ...range });
    this.page.addListener("change", draw);
    this.page.addListener("status", passive(draw));
  }

  /** Replaces the search, the prefix and the group, and scrolls to the top. */
  setFilter(filter: PageFilter): void {
    this.#filter = filter;
    this.#follower.restart();
  }

  /** Closes the view, and stops rendering. */
  close(): void {
    this.#follower.stop();
    this.page.close();
  }
}
