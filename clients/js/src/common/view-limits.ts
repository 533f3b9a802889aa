// The server's fixed limits for one view.
export const PAGE_LIMIT_MAX = 500;
export const PREVIEW_MAX = 10;
