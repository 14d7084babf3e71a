using System.Text.RegularExpressions;
using Lua;

namespace AkkaKv.Node;

/// <summary>Rewords LuaCSharp's errors as Lua 5.1 reports them.</summary>
internal static class LuaMessages
{
    private const string Operand = @"a (?:light )?(?<type>\w+) value(?: \((?<variable>\w+ '[^']*')\)|(?<variable>))";

    private static readonly Regex _invalidOperation = new($"^attempt to (?<verb>[a-z ]+?) {Operand}(?: with {Operand})?$");
    private static readonly Regex _unquotedToken = new(@"^<\w+>(?= expected)");

    public static string OfSyntaxError(LuaCompileException error)
    {
        if (error.MainMessage.Contains("Go levels", StringComparison.Ordinal)) return "chunk has too many syntax levels";
        var message = error.MainMessage == "syntax error" ? "'=' expected" : _unquotedToken.Replace(error.MainMessage, "'$0'");
        return error.NearToken switch
        {
            null or "" => message,
            ['\'', ..] token => $"{message} near {token}",
            var token => $"{message} near '{token}'",
        };
    }

    public static string OfRuntimeError(string message)
    {
        if (_invalidOperation.Match(message) is not { Success: true } match) return message;
        var (verb, types) = (match.Groups["verb"].Value, match.Groups["type"].Captures);
        if (verb == "compare") return $"attempt to compare {types[0]} with {types[^1]}";
        if (verb is not ("index" or "call")) verb = "perform arithmetic on";

        // The first operand is at fault unless it is a number, or a string that may be one.
        var culprit = types[0].Value == "number" || (types[0].Value == "string" && types[^1].Value != "number") ? types.Count - 1 : 0;
        var variable = match.Groups["variable"].Captures[culprit].Value;
        return variable == "" || variable.StartsWith("constant", StringComparison.Ordinal)
            ? $"attempt to {verb} a {types[culprit]} value"
            : $"attempt to {verb} {variable} (a {types[culprit]} value)";
    }
}
