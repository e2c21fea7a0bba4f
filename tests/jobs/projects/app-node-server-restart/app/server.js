const http = require("http");

http.createServer((request, response) => response.end("version 1")).listen(8082, "127.0.0.1");
