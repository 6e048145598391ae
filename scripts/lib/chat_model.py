# SPDX-License-Identifier: Apache-2.0
"""The language model of scripts/model-test. Runs with the Python packages of `scripts/setup model`."""

import argparse
import json
import os
import sys
import tempfile
from pathlib import Path
from typing import Any

MODEL = "HuggingFaceTB/SmolLM2-135M-Instruct"
COMMIT = "12fd25f77366fa6b3b4b768ec3050bf629380bac"
QUESTION, ANSWER = "What is the capital of France?", "Paris"


def write_gguf(source: Path, directory: Path, precision: str) -> None:
    """Uses llama.cpp's library. Its converter is not in the conda package, and needs PyTorch."""
    import gguf
    import ml_dtypes  # noqa: F401 (adds bfloat16 to NumPy)
    import numpy
    import safetensors.numpy

    config = json.loads((source / "config.json").read_text())
    writer = gguf.GGUFWriter(directory / f"{precision}.gguf", "llama")
    for add, key in [
        (writer.add_block_count, "num_hidden_layers"),
        (writer.add_context_length, "max_position_embeddings"),
        (writer.add_embedding_length, "hidden_size"),
        (writer.add_feed_forward_length, "intermediate_size"),
        (writer.add_head_count, "num_attention_heads"),
        (writer.add_head_count_kv, "num_key_value_heads"),
        (writer.add_layer_norm_rms_eps, "rms_norm_eps"),
        (writer.add_rope_freq_base, "rope_theta"),
    ]:
        add(config[key])

    special = {token["content"] for token in json.loads((source / "tokenizer.json").read_text())["added_tokens"]}
    tokens = [
        (text, gguf.TokenType.CONTROL if text in special else kind)
        for text, _, kind in gguf.BpeVocab(source).all_tokens()
    ]
    writer.add_tokenizer_model(gguf.BpeVocab.tokenizer_model)
    writer.add_tokenizer_pre("smollm")
    writer.add_token_list([text for text, _ in tokens])
    writer.add_token_types([kind for _, kind in tokens])
    gguf.SpecialVocab(source, load_merges=True).add_to_gguf(writer)

    # Rotary embeddings pair row i of a head with row i + size / 2 in Transformers, and adjacent rows in llama.cpp.
    size = config["hidden_size"] // config["num_attention_heads"]
    paired = [row for low in range(size // 2) for row in (low, low + size // 2)]
    names = gguf.TensorNameMap(gguf.MODEL_ARCH.LLAMA, config["num_hidden_layers"])
    for name, stored in safetensors.numpy.load_file(source / "model.safetensors").items():
        values = stored.astype(numpy.float32)
        if name.endswith(("q_proj.weight", "k_proj.weight")):
            values = values[[head + row for head in range(0, len(values), size) for row in paired]]
        kind = gguf.GGMLQuantizationType[precision if values.ndim == 2 else "F32"]
        writer.add_tensor(names.get_name(name, [".weight"]), gguf.quantize(values, kind), raw_dtype=kind)
    writer.write_header_to_file()
    writer.write_kv_data_to_file()
    writer.write_tensors_to_file()
    writer.close()


def make_weights(directory: Path) -> None:
    """The file `commit` is written last, so it marks a complete directory."""
    import huggingface_hub

    directory.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory() as work:
        for name in ("config.json", "tokenizer.json", "tokenizer_config.json", "model.safetensors"):
            huggingface_hub.hf_hub_download(MODEL, name, revision=COMMIT, local_dir=work)
        for precision in ("F16", "Q8_0"):
            write_gguf(Path(work), directory, precision)
    (directory / "commit").write_text(COMMIT)


def ask(client: Any, model: str, stream: bool) -> None:
    messages = [{"role": "user", "content": QUESTION}]
    reply = client.chat.completions.create(model=model, messages=messages, temperature=0, max_tokens=12, stream=stream)
    if stream:
        choices = [choice for chunk in reply for choice in chunk.choices]
        pieces = [choice.delta.content for choice in choices if choice.delta.content]
        if len(pieces) < 2 or not choices[-1].finish_reason:
            sys.exit(f"error: the stream is incomplete: {choices}")
        text = "".join(pieces)
    else:
        text = reply.choices[0].message.content
    if ANSWER not in text:
        sys.exit(f"error: the answer to '{QUESTION}' is '{text}'")
    print(json.dumps({"stream": stream, "text": text}), flush=True)


def chat(url: str, model: str, until: Path | None) -> None:
    import openai

    # A retry would hide a failed request. The dev cluster has its own CA.
    http = openai.DefaultHttpxClient(verify=False, trust_env=False)
    client = openai.OpenAI(
        base_url=url, api_key=os.environ["OPENAI_API_KEY"], max_retries=0, timeout=120, http_client=http
    )
    while True:
        is_last = until is None or until.exists()
        ask(client, model, stream=False)
        ask(client, model, stream=True)
        if is_last:
            return


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    verbs = parser.add_subparsers(dest="verb", required=True)
    weights = verbs.add_parser("weights", help="download the model, and write F16.gguf and Q8_0.gguf")
    weights.add_argument("directory", type=Path)
    client = verbs.add_parser("chat", help="check a plain and a streamed answer with OpenAI's client")
    client.add_argument("url")
    client.add_argument("model")
    client.add_argument("--until", type=Path, metavar="FILE", help="repeat until this file exists")
    arguments = parser.parse_args()
    if arguments.verb == "weights":
        make_weights(arguments.directory)
    else:
        chat(arguments.url, arguments.model, arguments.until)


if __name__ == "__main__":
    main()
