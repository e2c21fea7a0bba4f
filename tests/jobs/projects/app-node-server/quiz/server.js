const { port, greeting } = require("./settings.json");

require("http")
  .createServer((request, response) => response.end(greeting))
  .listen(port, "127.0.0.1");
