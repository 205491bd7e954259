"""Protects the forms of file that `ringctl table apply` reads, and its warnings about what it leaves out."""

import json
import tempfile
import unittest
from pathlib import Path

from one_process import OneProcess

KEY = ("AttributeDefinitions: [{AttributeName: id, AttributeType: N}], BillingMode: PAY_PER_REQUEST, "
       "KeySchema: [{AttributeName: id, KeyType: HASH}]")


def table(more="", kind="DynamoDB::Table"):
    return f'{{Type: "AWS::{kind}", Properties: {{{KEY}, {more}}}}}'


def named(name):
    return f"Resources:\n  Only:\n    Type: AWS::DynamoDB::Table\n    Properties:\n      <<: {{{KEY}}}\n" \
           f"      TableName: {name}\n"


SERVICE = """\
service: shop
provider:
  stage: ${opt:stage, 'dev'}
  environment:
    SECRET: ${ssm:/never/needed}
params: {default: {kind: plain}, live: {kind: fancy}}
custom: ${file(./custom.json)}
resources:
  - Outputs: {}
  - ${file(tables.yml)}
"""
CUSTOM = {"names": {"dev": "${self:service}-small", "live": "large"}, "loop": "${self:custom.loop}"}


class TemplateFormsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.one = cls.enterClassContext(OneProcess())
        cls.db = cls.one.client()
        (cls.folder / "custom.json").write_text(json.dumps(CUSTOM))
        (cls.folder / ".env").write_text('export SHOP_TABLE="from-dotenv" # a comment\n')

    def apply(self, text, *parameters):
        (self.folder / "file").write_text(text, errors="surrogateescape")
        return self.one.ringctl("--output", "json", "table", "apply", f"{self.folder}/file",
                                *(f"--parameter={each}" for each in parameters))

    def names(self, text, *parameters):
        applied = self.apply(text, *parameters)
        self.assertEqual((applied.returncode, applied.stderr), (0, ""))
        return [row["table"] for row in json.loads(applied.stdout)]

    def test_serverless_variables(self):
        for name, expected, *parameters in (
                ("${self:custom.names.${sls:stage}}", "shop-small"),
                ("${self:custom.names.${self:provider.stage}}-${param:kind}", "large-fancy", "stage=live"),
                ("${env:SHOP_TABLE}-${env:AWS_EC2_METADATA_DISABLED}", "from-dotenv-true"),
                ('${env:SHOP_UNSET, file(absent.yml):a, "x-${param:kind}"}', "x-plain"),
                ("${file(custom.json):names.live}", "large"),
                ("${ssm:/shop/table}", "given", "ssm:/shop/table=given"),
                ("!Sub ${AWS::StackName}-${self:service}-${AWS::Region}", "shop-dev-shop-eu-1", "region=eu-1")):
            with self.subTest(name):
                (self.folder / "tables.yml").write_text(named(name))
                self.assertEqual(self.names(SERVICE, *parameters), [expected])
        for name, cause in (("${env:SHOP_UNSET}", "env:SHOP_UNSET=VALUE"), ("${self:custom.loop}", "refers to itself"),
                            ("${file(a.js):name}", "is code"), ("a-${self:custom.names}", "not text"),
                            ("${self:service", "closing brace")):
            (self.folder / "tables.yml").write_text(named(name))
            self.assertIn(cause, self.apply(SERVICE).stderr)

    def test_the_names_are_those_of_serverless_3(self) -> None:
        (self.folder / ".env.local").write_text("APP=mall\nTAB=${APP}-$APP-${SHOP_UNSET:-${APP}s}\nLOOP=a$LOOP\n")
        service = ("service: shop\nuseDotenv: true\nprovider:\n  name: aws\n  stage: ${opt:stage, 'local'}\n"
                   "  stackParameters: [{ParameterKey: Name, ParameterValue: 'stack-${sls:stage}'}]\n"
                   "resources:\n- ${file(tables.yml)}\n- Parameters: {Name: {Type: String, Default: unused}}\n")
        for name, more, expected in (("${env:TAB}", "", "mall-mall-malls"), ("!Ref Name", "", "stack-local"),
                                     ("${env:SHOP_TABLE, 'hidden'}", "", "hidden"),
                                     ("early", "- Resources: {Only: {Properties: {TableName: late}}}", "late")):
            (self.folder / "tables.yml").write_text(named(name))
            self.assertEqual(self.names(service + more), [expected])
        (self.folder / "tables.yml").write_text(named("${env:LOOP}"))
        self.assertIn("refers to itself", self.apply(service).stderr)

    def test_use_dotenv_selects_the_files_as_the_framework_does(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "shared").mkdir()
        for name, text in {
                ".env": "\ufeffONE=local\r\nTWO: colon\rKEY='first\nONE=inside'\nFOUR\n", ".env.dev": "STAGED=staged",
                "shared/.env": "ONE=shared\nTHREE=folder", "shared/.env.dev": "FOUR=folder-stage",
                "extra.env": "export\tTHREE = 'file' # a comment"}.items():
            (folder / name).write_text(text, newline="")
        name = "-".join(f"${{env:{each}, 'no'}}" for each in ("STAGED", "ONE", "TWO", "THREE", "FOUR"))
        (folder / "tables.yml").write_text(named(name))
        for head, expected in (
                ("", "staged-local-colon-no-no"), ("useDotenv: false", "no-no-no-no-no"),
                ("frameworkVersion: '3'", "no-no-no-no-no"), ("frameworkVersion: '>=2.0.0 <4.0.0'", "no-no-no-no-no"),
                ("frameworkVersion: '>=3'", "staged-local-colon-no-no"),
                ("frameworkVersion: ^3.38.0\nuseDotenv: true", "staged-no-no-no-no"),
                ("frameworkVersion: '4'\nuseDotenv: true", "staged-local-colon-no-no"),
                ("useDotenv: shared", "staged-local-colon-folder-folder-stage"),
                ("useDotenv: [absent, extra.env, ./shared/]", "staged-local-colon-file-folder-stage")):
            with self.subTest(head):
                (folder / "serverless.yml").write_text(
                    f"service: shop\n{head}\nprovider: {{name: aws}}\nresources: ${{file(tables.yml)}}\n")
                applied = self.one.ringctl("--output", "json", "table", "apply", str(folder / "serverless.yml"))
                self.assertEqual([row["table"] for row in json.loads(applied.stdout)], [expected], applied.stderr)

    def test_functions(self):
        head = ("Parameters: {Parts: {Type: CommaDelimitedList, Default: 'a, b'}, Flag: {Default: 'true'}}\n"
                "Conditions: {Holds: !Equals [!Ref Flag, True]}\nDescription: |\n  Note:\xa0a no-break space is text\n")
        for name, expected in (('!Select [1, !Split ["-", shop-test]]', "test"), ('!Join ["-", !Ref Parts]', "a-b"),
                               ("!FindInMap [A, B, C, DefaultValue: fallback]", "fallback"),
                               ("!If [Holds, equal, unequal]", "equal"), ("!Sub ${Other}-log", "other-log"),
                               ("!If\n        - Holds\n        - !Ref >-\n          Flag\n        - none", "true")):
            with self.subTest(name):
                self.assertEqual(self.names(f"{head}{named(name)}  Other: {table('TableName: other')}")[0], expected)

    def test_loops_includes_and_merged_resources(self):
        (self.folder / "more.yml").write_text(f"Included: {table()}")
        text = (f"Resources:\r  Base: &base {table()}\r  Merged: {{<<: *base}}\r"
                "  Fn::Transform: {Name: AWS::Include, Parameters: {Location: more.yml}}\r"
                f"  Fn::ForEach::All:\r  - Name\r  - [a-1, b-2]\r  - T&{{Name}}: {table()}\r"
                f"    U&{{Name}}: {table('TableName: !Ref Name')}\r")
        self.assertEqual(self.names(text), ["Base", "Merged", "Included", "Ta1", "a-1", "Tb2", "b-2"])

    def test_a_global_table_has_the_settings_of_its_own_replica(self):
        replicas = ("Replicas: [{Region: eu-1}, {Region: us-east-1, DeletionProtectionEnabled: true, "
                    "Tags: [{Key: tenant, Value: red}]}]")
        self.assertIn("only one", self.apply(f"Resources: {{Wide: {table(replicas, 'DynamoDB::GlobalTable')}}}").stderr)
        wide = self.db.describe_table(TableName="Wide")["Table"]
        self.assertRaisesRegex(self.db.exceptions.ClientError, "protected", self.db.delete_table, TableName="Wide")
        self.assertEqual(self.db.list_tags_of_resource(ResourceArn=wide["TableArn"])["Tags"][0]["Value"], "red")

    def test_the_input_of_create_table_and_the_output_of_describe_table(self):
        index = ("{IndexName: again, KeySchema: [{AttributeName: id, KeyType: HASH}], "
                 "Projection: {<<: {ProjectionType: KEYS_ONLY}}}")
        self.assertEqual(self.names(f"[{{TableName: first, {KEY}, GlobalSecondaryIndexes: [{index}]}}]"), ["first"])
        described = json.dumps(self.db.describe_table(TableName="first"), default=str)
        self.assertRegex(self.apply(described.replace("first", "second")).stderr,
                         "^warning: second: .*no time to live.*\n$")
        (copied,) = self.db.describe_table(TableName="second")["Table"]["GlobalSecondaryIndexes"]
        self.assertEqual(copied["Projection"], {"ProjectionType": "KEYS_ONLY"})

    def test_whatever_is_left_out_gets_a_warning(self):
        stream = "StreamSpecification: {StreamViewType: KEYS_ONLY, ResourcePolicy: !GetAtt Role.Arn}"
        resources = {"DynamoDb::Table is not read": "Typo: " + table(kind="DynamoDb::Table"),
                     "outside of Properties": "Outside: " + table()[:-1] + ", Tags: []}",
                     "StreamSpecification.ResourcePolicy is not applied": "Streamed: " + table(stream),
                     "event source mapping": "Mapping: {Type: 'AWS::Lambda::EventSourceMapping'}",
                     "Fn::Transform is not read": "'Fn::Transform': {Name: Macro}",
                     "Twice appears twice": f"Twice: {table('TableName: early')}, Twice: {table('TableName: late')}"}
        applied = self.apply(f"Resources: {{{', '.join(resources.values())}}}")
        self.assertEqual([row["table"] for row in json.loads(applied.stdout)], ["Outside", "Streamed", "late"])
        for warning in resources:
            self.assertIn(warning, applied.stderr)
        self.assertIn("class or tags", self.apply(named("late\n      Tags: {team: red}")).stderr)

    def test_mistakes_are_refused_with_their_cause(self):
        def having(more):
            return named(f"wrong\n      {more}")

        two_keys = named("wrong").replace("N}]", "N}, {AttributeName: b, AttributeType: N}]").replace(
            "HASH}]", "HASH}, {AttributeName: b, KeyType: HASH}]")
        parameter = named("!Ref P") + "Parameters: {P: {Default: abc, %s}}"
        for cause, text in {"is not a RANGE key": two_keys,
                            "must be spelled Enabled": having("TimeToLiveSpecification: {enabled: true}"),
                            "true or false, not ture": having("DeletionProtectionEnabled: ture"),
                            "STANDARD_INFREQUENT_ACCESS": having("TableClass: CHEAP"),
                            "not NaN": having("ProvisionedThroughput: {ReadCapacityUnits: NaN}"),
                            "Parameter Store": parameter % "Type: 'AWS::SSM::Parameter::Value<String>'",
                            "AllowedValues are one, two": parameter % "AllowedValues: [one, two]",
                            "line 2 is indented with a tab": named("wrong").replace("  ", "\t"),
                            "line 3 has a no-break space": named("wrong").replace(": ", ":\xa0"),
                            "line 2 is not UTF-8 text; save": "# orders\n# \udccc\udcee\n" + named("wrong"),
                            "line 1 is a // comment": '// orders\n{"TableName": "wrong"}',
                            "Markdown code fence": f"```yaml\n{named('wrong')}```",
                            "second YAML document": named("wrong") + "---\n" + named("more"),
                            "refers to itself": "Resources: &all\n  Fn::ForEach::A: [X, [a, b], *all]"}.items():
            with self.subTest(cause):
                refused = self.apply(text)
                self.assertIn(cause, refused.stderr)
                self.assertEqual(refused.returncode, 1)
