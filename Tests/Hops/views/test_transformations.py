# SPDX-License-Identifier: Apache-2.0
"""Built-in transformations: against scikit-learn, and offline against online."""

import random

import numpy as np
import pandas as pd
from sklearn import impute, preprocessing
from support import HopsTest

NUMERIC = """min_max_scaler standard_scaler robust_scaler log_transform equal_width_binner equal_frequency_binner
    quantile_binner quantile_transformer rank_normalizer winsorize impute_mean impute_median impute_constant""".split()
TRAIN, TEST = "2024-01-01", "2024-03-01"


class BuiltInTest(HopsTest):
    def transformed(self, features, train, test, transforms):
        """Returns the transformed rows, after checking that datasets, batch reads and online reads agree exactly."""
        schema = f"id:int,at:timestamp,{features}"
        self.hops("fg", "create", "g", "--primary-key", "id", "--event-time", "at", "--features", schema, "--online")
        rows = [{"id": i, "at": TRAIN if i < len(train) else TEST, **row} for i, row in enumerate(train + test)]
        self.insert("g", rows)
        self.hops("fv", "create", "v", "--feature-group", "g", *(f"--transform={text}" for text in transforms))
        self.hops("td", "compute", "v", 1, "--split", "train:..2024-02-01,test:2024-02-01..")
        splits = (self.json("td", "read", "v", 1, "--td-version", 1, "--split", name) for name in ("train", "test"))
        offline = sorted((row for split in splits for row in split), key=lambda row: row["id"])
        online = self.json("fv", "get", "v", *(f"--entry=id={row['id']}" for row in rows))
        for other in (online, self.json("fv", "read", "v")):
            self.assertEqual(len(other), len(offline))
            for expected, actual in zip(offline, other, strict=True):
                self.assertEqual(list(actual.items()), list(expected.items()))
        return offline

    def test_numeric_functions_agree_with_scikit_learn_and_use_only_the_training_split(self):
        generator = random.Random(38)

        def row(spread):
            values = {
                "x": generator.gauss(3, 5 * spread),
                "ties": generator.choice([0, 0, 0, 1, 2, 2, 7, 9 * spread]),
                "single": generator.uniform(-spread, spread),
                "money": round(generator.uniform(0, 1e6 * spread), 4),
            }
            return {name: value if generator.random() > 0.1 else None for name, value in values.items()}

        train, test = [row(1) for _ in range(150)], [row(4) for _ in range(50)]
        features = "x:double,ties:int,single:float,money:decimal(18,4)"
        result = pd.DataFrame(self.transformed(features, train, test, [f"{f}:x,ties,single,money" for f in NUMERIC]))
        given = pd.DataFrame(train + test).astype({"single": "float32"}).astype("float64")
        self.assertEqual(list(result)[:3], ["id", "at", "min_max_scaler_x_"])
        for name in given:
            values, fitted = given[[name]].to_numpy(), given[[name]].to_numpy()[: len(train)]
            x, percentiles = values[:, 0], np.nanpercentile(fitted, range(101))
            estimators = {
                "min_max_scaler": preprocessing.MinMaxScaler(),
                "standard_scaler": preprocessing.StandardScaler(),
                "robust_scaler": preprocessing.RobustScaler(),
                "impute_mean": impute.SimpleImputer(strategy="mean"),
                "impute_median": impute.SimpleImputer(strategy="median"),
                "impute_constant": impute.SimpleImputer(strategy="constant"),
                "quantile_transformer": preprocessing.QuantileTransformer(n_quantiles=101),
            }
            expected = {function: e.fit(fitted).transform(values)[:, 0] for function, e in estimators.items()}
            edges = np.linspace(percentiles[0], percentiles[100], 11)[1:-1]
            quartiles = pd.cut(x, [-np.inf, *np.unique(percentiles[[25, 50, 75]]), np.inf], labels=False)
            expected |= {
                "log_transform": np.log(np.where(x > 0, x, np.nan)),
                "equal_width_binner": pd.cut(x, [-np.inf, *edges, np.inf], labels=False),
                "equal_frequency_binner": quartiles,
                "quantile_binner": quartiles,
                "rank_normalizer": np.searchsorted(percentiles[1:], x, side="right") / 100 + x * 0,
                "winsorize": np.clip(x, percentiles[1], percentiles[99]),
            }
            for function in NUMERIC:
                actual = result[f"{function}_{name}_"].astype("float64")
                np.testing.assert_allclose(actual, expected[function], 1e-9, 1e-12, err_msg=f"{function}:{name}")

    def test_categories_agree_with_scikit_learn_and_are_compared_as_bytes(self):
        words = ["b", "a", "B", "it's", 'x"; --', "line\nbreak", "\u00e9", "e\u0301", "\U0001f600", "", "b", "b", "a"]
        train = [{"word": word, "n": [10, 9, -1][i % 3]} for i, word in enumerate(words)]
        test = [{"word": "new", "n": 4}, {"word": None, "n": None}]
        transforms = ["label_encoder:word,n", "one_hot_encoder:word", "impute_mode:word,n", "impute_category:word,n"]
        transforms.append('top_k_categorical_binner(top_n=3,other_label="the, rest"):word')
        result = self.transformed("word:string,n:int", train, test, transforms)

        def column(name):
            return [row[name] for row in result]

        for name in ("word", "n"):
            codes = preprocessing.LabelEncoder().fit_transform([row[name] for row in train])
            self.assertEqual(column(f"label_encoder_{name}_"), [*codes, -1, None])
        encoder = preprocessing.OneHotEncoder(handle_unknown="ignore", sparse_output=False)
        flags = encoder.fit([[word] for word in words]).transform([[row["word"]] for row in train + test])
        self.assertEqual([column(f"one_hot_encoder_word_{i}") for i in range(10)], flags.T.astype(bool).tolist())
        self.assertIn("Categories of n: 0=-1, 1=9, 2=10\n", self.hops("td", "info", "v", 1, 1))
        self.assertIn("Model inputs: id, at, label_encoder_word_", self.hops("fv", "info", "v"))
        self.assertEqual(column("impute_mode_word_"), [*words, "new", "b"])
        self.assertEqual(column("impute_mode_n_")[-2:], [4, 10])
        self.assertEqual(column("impute_category_word_"), [*words, "new", "__MISSING__"])
        self.assertEqual(column("impute_category_n_")[-2:], ["4", "__MISSING__"])
        kept = [word if word in ("b", "a", "") else "the, rest" for word in [*words, "new"]]
        self.assertEqual(column("top_k_categorical_binner_word_"), [*kept, None])

    def test_constant_empty_and_infinite_features(self):
        train = [{"same": 0.1, "none": None, "odd": odd} for odd in (1, 3, "NaN", "Infinity", -0.0, 0.0)]
        test = [{"same": 2.1, "none": 5, "odd": "-Infinity"}]
        transforms = [f"{name}:same,none,odd" for name in [*NUMERIC, "label_encoder", "one_hot_encoder", "impute_mode"]]
        result = self.transformed("same:double,none:double,odd:double", train, test, transforms)
        for scaler in ("min_max_scaler", "standard_scaler", "robust_scaler"):
            self.assertEqual([row[f"{scaler}_same_"] for row in result], [0] * 6 + [2])
            self.assertEqual([row[f"{scaler}_none_"] for row in result], [None] * 6 + [5])
        self.assertEqual({row["quantile_transformer_same_"] for row in result}, {0.5})
        self.assertEqual({row["equal_width_binner_same_"] for row in result}, {0})
        self.assertEqual([row["impute_mean_odd_"] for row in result], [1, 3, 1, "Infinity", 0, 0, "-Infinity"])
        self.assertEqual([row["label_encoder_odd_"] for row in result], [1, 2, None, 3, 0, 0, -1])

    def test_parameters_chains_and_other_types(self):
        days = ["2024-05-01", "2023-01-09", None, "2024-05-01", "2022-01-01"]
        train = [
            {
                "x": x,
                "day": day,
                "seen": day and day + " 08:00:00.25",
                "flag": day and day > "2024",
                "price": x and x / 8,
            }
            for x, day in zip([0, 5, None, 10, 20], days, strict=True)
        ]
        transforms = ["equal_width_binner(n_bins=4):x", "winsorize(p_low=50, p_high=100):x", "min_max_scaler:flag"]
        transforms += ["impute_constant(value=-20):x", "min_max_scaler:impute_constant_x_"]
        transforms += ["label_encoder:day,seen,flag,price", "impute_mode:day,seen,flag,price"]
        features = "x:int,day:date,seen:timestamp,flag:boolean,price:decimal(4,3)"
        result = self.transformed(features, train[:4], train[4:], transforms)
        expected = {
            "equal_width_binner_x_": [0, 1, None, 3, 3],
            "winsorize_x_": [5, 5, None, 10, 10],
            "min_max_scaler_flag_": [1, 0, None, 1, 0],
            "min_max_scaler_impute_constant_x__": [20 / 30, 25 / 30, 0, 1, 40 / 30],
            "label_encoder_day_": [1, 0, None, 1, -1],
            "label_encoder_seen_": [1, 0, None, 1, -1],
            "label_encoder_price_": [0, 1, None, 2, -1],
        }
        self.assertEqual({name: [row[name] for row in result] for name in expected}, expected)
        filled = [result[2][f"impute_mode_{name}_"] for name in ("day", "seen", "flag", "price")]
        self.assertEqual(filled, ["2024-05-01", "2024-05-01 08:00:00.25", True, 0])
        self.assertNotIn("impute_constant_x_", result[0])

    def test_invalid_transformations_are_rejected_when_the_view_is_created(self):
        self.hops("fg", "create", "g", "--primary-key", "id", "--features", "id:int,x:double,word,log_transform_x_")
        for text, message in {
            "min_max_scalr:x": "did you mean `min_max_scaler`",
            "min_max_scaler:y": "no feature `y`",
            "min_max_scaler:word": "of type string",
            "min_max_scaler:x,x": "already has a column",
            "log_transform:x": "already has a column",
            "min_max_scaler(k=1):x": "takes no parameters",
            "equal_width_binner(bins=3):x": "n_bins",
            "equal_width_binner(n_bins=99999999999999999999):x": "from 2 to 1000",
            "equal_width_binner(n_bins=3,n_bins=4):x": "given twice",
            "winsorize(p_low=99):x": "less than",
            "impute_constant(value=NaN):x": "finite",
            **dict.fromkeys(["", ":", "x", "winsorize:", "winsorize(:x", "winsorize:one:x"], "invalid syntax"),
        }.items():
            self.assertIn(message, self.fails("fv", "create", "v", "--feature-group", "g", "--transform", text), text)
        self.assertEqual(self.json("fv", "list"), [])
