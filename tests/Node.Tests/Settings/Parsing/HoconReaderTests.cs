using System.Reflection;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

public sealed class HoconReaderTests
{
    [Theory]
    [InlineData("Akka", "Akka.Configuration.akka.conf")]
    [InlineData("Akka.Remote", "Akka.Remote.Configuration.Remote.conf")]
    [InlineData("Akka.Cluster", "Akka.Cluster.Configuration.Cluster.conf")]
    [InlineData("Akka.Persistence", "Akka.Persistence.persistence.conf")]
    [InlineData("Akka.Cluster.Sharding", "Akka.Cluster.Sharding.reference.conf")]
    [InlineData("AkkaKv.Node", "AkkaKv.Node.akkakv.conf")]
    public void Parser_should_agree_with_akka(string assembly, string name)
    {
        using var resource = new StreamReader(Assembly.Load(assembly).GetManifestResourceStream(name)!);
        var text = resource.ReadToEnd();
        var akka = Leaves(ConfigurationFactory.ParseString(text).Root).ToDictionary();

        var read = Leaves(AkkaConfig.Of(Resolved(text)).Root).ToDictionary();

        Assert.NotEmpty(akka);
        // If a section extends another one, Akka's parser keeps only the overrides.
        Assert.Equal(akka, read.Where(leaf => akka.ContainsKey(leaf.Key)).ToDictionary());
    }

    [Theory]
    [InlineData("a { b = 1 }", "a.b=1")]
    [InlineData("{ \"a\": { \"b\": 1, \"c\": [1, \"x y\"] } }", "a.b=1", "a.c=[1,x y]")]
    [InlineData("a\n{\n  b : 1 // one\n  c = 2 # two\n}", "a.b=1", "a.c=2")]
    [InlineData("a { b = 1 }, c { d = 2 } e { f = 3 }", "a.b=1", "c.d=2", "e.f=3")]
    [InlineData("a = { b = 1 } c = 2", "a.b=1", "c=2")]
    [InlineData("a.b = 1, a { c = 2 }, a.b = 3", "a.b=3", "a.c=2")]
    [InlineData("a = 1\na { b = 2 }", "a.b=2")]
    [InlineData("a = one  two three", "a=one  two three")]
    [InlineData("a = \"x\\\"\\\\\\u0041\\n\"z", "a=x\"\\A\nz")]
    [InlineData("a = \"\"\"C:\\d\n\"x\" \"\"\"", "a=C:\\d\n\"x\" ")]
    [InlineData("a = [1\n2,\n\n 3,]", "a=[1,2,3]")]
    [InlineData("a = []", "a=[]")]
    [InlineData("a = [\n  \"b=2\"\n  \"c: 3\"\n]", "a=[b=2,c: 3]")]
    [InlineData("a =\n  1\nb =\nc = 2\nd = ", "a=1", "b=", "c=2", "d=")]
    [InlineData("\"x.y\".\"\" = 1", "\"x.y\".\"\"=1")]
    [InlineData("a = [1], a += 2", "a=[1,2]")]
    [InlineData("a = \"\"\"say \"hi\"\"\"\"", "a=say \"hi\"")]
    [InlineData("host\"1.5\"x = 1", "\"host1.5x\"=1")]
    [InlineData("include = 1, includes = 2", "include=1", "includes=2")]
    [InlineData("a = { x = 1 }, a = { y = ${a.x} }", "a.x=1", "a.y=1")]
    [InlineData("a = { x = 1, y = ${a.x} }, a = { x = 2 }", "a.x=2", "a.y=2")]
    [InlineData("a = { b = { x = [1] } }, a = { b = { x += 2 } }", "a.b.x=[1,2]")]
    [InlineData("b { x = 1 }, a = ${b} { y = ${a.x} }", "b.x=1", "a.x=1", "a.y=1")]
    [InlineData("a { x = 1 }, a = ${a} { y = ${a.x} }", "a.x=1", "a.y=1")]
    [InlineData("a { x = 1 }, a = ${a.x}", "a=1")]
    [InlineData("n = 5, a { x = 1 }, a = ${n}, a { y = 2, z = ${?a.x} }", "n=5", "a.y=2")]
    [InlineData("", new string[0])]
    public void Parser_should_follow_the_hocon_specification(string text, params string[] leaves) =>
        Assert.Equal(leaves, Resolved(text).Leaves().Select(leaf => $"{SettingPath.KeyOf(leaf.Path)}={Shown(leaf.Value)}"));

    [Theory]
    [InlineData("a = [cache/*]", "a contains an unquoted '*'; write \"cache/*\" (line 1).")]
    [InlineData("a = [$tmp/]", "a contains an unquoted '$'; write \"$tmp/\" (line 1).")]
    [InlineData("a = kv1:4053, kv2:4053", "a contains an unquoted ':'; write [\"kv1:4053\", \"kv2:4053\"] (line 1).")]
    [InlineData("a = C:\\data # here", "a contains an unquoted ':'; write \"C:\\\\data\" (line 1).")]
    [InlineData("{ a = ::1, b = 2 }", "a contains an unquoted ':'; write \"::1\" (line 1).")]
    [InlineData("a = [[::1]:4053]", "a contains an unquoted '['; write \"[::1]:4053\" (line 1).")]
    [InlineData("a = \u201Cx:1\u201D", "a contains an unquoted ':'; write \"x:1\" (line 1).")]
    [InlineData("password = a=b", "password contains an unquoted '='; put the whole value in quotes (line 1).")]
    [InlineData("a = 1\nb = x c = 2", "b is followed by another setting on the same line; separate them with a comma or a newline (line 2).")]
    [InlineData("a = \"x\nb = 1", "a has an unterminated string; use triple quotes for multi-line strings (line 1).")]
    [InlineData("a = \"C:\\data\"", "a has an invalid escape sequence; double the backslash (line 1).")]
    [InlineData("a = [\"x\"\nb = 1", "The '[' on line 1 is never closed; is the file truncated? (line 1)")]
    [InlineData("a {\n b {\n}", "The '{' on line 1 is never closed; is the file truncated? (line 1)")]
    [InlineData("a = 1\n}\nb = 2", "Unmatched '}'; remove it or add the missing opening brace (line 2).")]
    [InlineData("a = \"\"\"x", "Unterminated triple-quoted string (line 1).")]
    [InlineData("a = 10,000", "Expected a setting; write numbers without thousands separators (line 1).")]
    [InlineData("include \"common.conf\"", "include is not supported; copy the included settings into this file (line 1).")]
    [InlineData("include file(\"x\")", "include is not supported; copy the included settings into this file (line 1).")]
    [InlineData("a { include required(\"x\") }", "include is not supported; copy the included settings into this file (line 1).")]
    [InlineData("[a]\nfor b", "Expected a setting in the form key = value (line 1).")]
    [InlineData("\u001B[1ma = 1", "This line contains control characters, possibly terminal color codes; remove them (line 1).")]
    [InlineData("a = ${PORT:-80}", "a has a substitution with a default, which HOCON does not support; write a = DEFAULT, then a = ${?NAME} on the next line (line 1).")]
    public void Error_should_give_the_line_and_a_fix(string text, string error) => Assert.Equal(error, Error(text));

    [Fact]
    public void Parser_should_continue_after_an_error() => Assert.Equal(
        ["a", "b", "c", "d"],
        Error("a = x:1\nb = \"x\nc = [*, y]\nd = \\").Split('\n').Select(error => error.Split(' ')[0]));

    [Fact]
    public void Deep_nesting_should_be_rejected() => Assert.Contains("more than 64 deep", Error("a = " + new string('[', 1_000_000)), StringComparison.Ordinal);

    [Theory]
    [InlineData("", "a = 1")]
    [InlineData("x = ${", "a}")]
    public void Key_with_too_many_parts_should_be_rejected(string start, string end) => Assert.StartsWith(
        "A key has more than 100 dot-separated parts", Error(start + string.Concat(Enumerable.Repeat("a.", 100_000)) + end), StringComparison.Ordinal);

    [Theory]
    [InlineData("a = [", "x:1,", "]")]
    [InlineData("a = x:", " ", "1")]
    [InlineData("a = [", "\"\\\",", "]")]
    [InlineData("a = ", "x ", "= 1")]
    [Trait("Category", "Slow")]
    public void Long_line_should_parse_in_linear_time(string start, string middle, string end) =>
        Assert.StartsWith("a ", Error(start + string.Concat(Enumerable.Repeat(middle, 200_000)) + end), StringComparison.Ordinal);

    [Fact]
    public void Parser_should_terminate_on_any_input()
    {
        const string Letters = "ab.=:{}[]\",#/$?*\\+ \n\u00A0";
        Seeded.Run(5_000, seed =>
        {
            var random = new Random(seed);
            var text = string.Concat(Enumerable.Range(0, random.Next(60)).Select(_ => Letters[random.Next(Letters.Length)]));
            var problems = new SettingProblems();
            var tree = HoconReader.Read(text, SettingOrigin.Text, problems);
            Assert.True(new SettingReferences([tree], new Dictionary<string, string>(), problems).Resolve(0).Leaves().Count() <= text.Length, text);
        });
    }

    private static SettingTree Resolved(string text)
    {
        var problems = new SettingProblems();
        var tree = new SettingReferences([HoconReader.Read(SettingsFile.WithLineFeeds(text), SettingOrigin.Text, problems)], new Dictionary<string, string>(), problems).Resolve(0);
        problems.ThrowIfAny();
        return tree;
    }

    private static string Error(string text)
    {
        var problems = new SettingProblems();
        HoconReader.Read(text, SettingOrigin.Text, problems);
        return Assert.Throws<SettingsException>(problems.ThrowIfAny).Message;
    }

    private static string Shown(SettingValue value) => value is SettingList list ? $"[{string.Join(',', list.Items.Select(Shown))}]" : ((SettingText)value).Text;

    private static IEnumerable<KeyValuePair<string, string?>> Leaves(HoconValue value, string path = "") => value.IsObject()
        ? value.GetObject().Items.SelectMany(item => Leaves(item.Value, $"{path}/{item.Key}"))
        : [KeyValuePair.Create<string, string?>(path, value.IsString() ? value.GetString() : string.Join('|', value.GetArray().Select(item => item.GetString())))];
}
