// Tells the user about a kick or a removal, until they dismiss it.

import { element } from '../rooms/dom.js';
import { closeReasonOf } from './api.js';

/** @param error The client's error with the code Disconnected. */
export function showNotice(text, error) {
    const reason = closeReasonOf(error) ?? error.message;
    const dismiss = element('button', 'quiet', 'Dismiss');
    const notice = element('div', 'banner notice', element('p', '', reason ? `${text} Reason: ${reason}` : text), dismiss);
    notice.id = 'notice';
    notice.setAttribute('role', 'alert');
    dismiss.addEventListener('click', hideNotice);
    hideNotice();
    document.querySelector('main').before(notice);
    notice.scrollIntoView({ block: 'nearest' });
}

/** Call it for a ban, which begins with a kick. The ban has its own message, which ends with it. */
export function hideNotice() {
    document.getElementById('notice')?.remove();
}
