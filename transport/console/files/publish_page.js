// Publishes a new message, or an edited copy of the one that the URL's parameter `seq` names.
import {call} from './api.js';
import {messageRequest} from './inspector.js';
import {publishForm} from './publish_form.js';
import {failure} from './view.js';
import {heading, panel} from './widgets.js';

/** show fills root with the page. */
export async function show(root, params, signal) {
  const seq = params.get('seq');
  root.append(heading('Publish', 'The payload is sent exactly as it stands here.'));
  try {
    const draft = seq ? await call(messageRequest(seq), signal) : {};
    root.append(panel(seq ? `A copy of message ${draft.seq}` : 'A new message', null,
      publishForm(draft)));
  } catch (error) {
    root.append(failure(error));
  }
}
