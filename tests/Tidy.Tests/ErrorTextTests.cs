using System.Text.RegularExpressions;

namespace AkkaKv.Tidy.Tests;

/// <summary>Code decides by the type or a field of an error, so that its message can be reworded.</summary>
public partial class ErrorTextTests
{
    private static readonly string[] Exempt =
    [
        // Errors of other programs and libraries.
        "src/Cli/Backup/Targets/S3Failure.cs",
        "src/Cli/Http/ConnectionFault.cs",
        "src/Cli/Import/Records/JsonRecord.cs",
        "src/Cli/Import/Redis/RedisKeyReader.cs",
        "src/Cli/Import/Redis/RedisServer.cs",
        "src/Cli/Import/Sql/SqliteProvider.cs",
        "src/Node/Redis/Scripting/Sandbox/LuaMessages.cs",

        // The text affects only the wording of the report.
        "src/Node/Settings/Parsing/SettingProblems.cs",
    ];

    [Fact]
    public void Only_the_exempt_files_should_inspect_the_text_of_an_error()
    {
        var files = Repository.Files("src", ".cs").Where(path => TextDecision().IsMatch(File.ReadAllText(path))).Select(Repository.Relative);
        Assert.Equal(Exempt.Order(StringComparer.Ordinal), files.Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData("few.Cause.Contains(DownNodes, StringComparison.Ordinal)", true)]
    [InlineData("catch (IOException e) when (e.Message.StartsWith(\"LOCK\"))", true)]
    [InlineData("reply is RequestTimeout { Cause: not RequestTimeout.ExpiredWriteId }", true)]
    [InlineData("failure.Reason == \"it is stopping\"", true)]
    [InlineData("reply is RequestTimeout { CauseCode: CauseCode.ExpiredWriteId }", false)]
    [InlineData("reply is ReplicaRefusal { Reason: RefusalReason.StaleRing }", false)]
    [InlineData("failure is NotEnoughReplicas { Cause: \"\" }", false)]
    public void Decision_by_text_should_be_found_in_each_form(string code, bool isFound) => Assert.Equal(isFound, TextDecision().IsMatch(code));

    [GeneratedRegex(
        """
        # A search in the text.
        (Message|\b(Cause|Reason|Detail|message|cause|reason|failure))[?!]?\.(Contains|StartsWith|EndsWith|IndexOf)\((["$']|[^;]*StringComparison)
        # A comparison with a literal, or with a constant that is not a member of an enum of reasons.
        | \b(Message|Cause|Reason|Detail)(:|\ is|\ ==|\ !=)\ (not\ )?("[^"]|(?!\w*(Reason|Cause)\.)[A-Z]\w*\.[A-Z])
        """,
        RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex TextDecision();
}
