// Starts the page that "cantus lab" serves.
import {showAlone} from './lab_frame.js';
import {server} from './lab_server.js';

showAlone(server);
