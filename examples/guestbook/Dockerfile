# SPDX-License-Identifier: Apache-2.0
FROM python:3.13-slim
RUN pip install --no-cache-dir psycopg2-binary
COPY app.py /
CMD ["python", "/app.py"]
