#!/bin/bash
# A Node app gets its own account, is started in the background, and answers with its settings.
machine server 2201
apply site.yml
prints 'Hello from server' curl -sf http://127.0.0.1:3000/
prints quiz on server stat -c %U /opt/quiz/quiz.log
