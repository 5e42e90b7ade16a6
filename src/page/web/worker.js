// Runs the engine: the first message has its module and the files, each further one a question (see ../mod.rs).

const wasi = new Wasi((path, end) => postMessage({ progress: { path, end } }));
let instance;

function drained(pieces) {
  const decoder = new TextDecoder();
  return pieces.splice(0).map((piece) => decoder.decode(piece, { stream: true })).join("");
}

// With `input` the module is a filter: that which unpacks the engine.
function start({ module, files = [], input }) {
  if (input) wasi.input = input;
  wasi.mount(files);
  instance = new WebAssembly.Instance(module, wasi.imports);
  wasi.memory = instance.exports.memory;
  instance.exports._start();
  if (input) postMessage(wasi.output);
}

// A worker can't wait for input within a call, and `_start` runs only once. So `main` is called for each question.
function answer(question) {
  wasi.input = new TextEncoder().encode(JSON.stringify(question));
  try {
    instance.exports.__main_void();
    return JSON.parse(drained(wasi.output));
  } catch (error) {
    return { Err: `The engine stopped (${drained(wasi.errors).trim() || error.message}). Give fewer logs, or use the program galera-rca.` };
  }
}

onmessage = ({ data }) => data.module ? start(data) : postMessage(answer(data));
