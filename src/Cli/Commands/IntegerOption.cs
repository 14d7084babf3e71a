using System.CommandLine;
using System.Globalization;

namespace AkkaKv.Cli;

/// <summary>Creates integer options with a valid range.</summary>
internal static class IntegerOption
{
    public static Option<int> Create(string name, string description, int min, int max, int defaultValue) => new(name)
    {
        Description = string.Create(CultureInfo.InvariantCulture, $"{description}, {min} to {max}"),
        HelpName = "NUMBER",
        DefaultValueFactory = _ => defaultValue,
        CustomParser = result =>
        {
            var text = result.Tokens[0].Value;
            if (!int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) || number < min || number > max)
                result.AddError(string.Create(CultureInfo.InvariantCulture, $"{name} {text} is not a number from {min} to {max}."));
            return number;
        },
    };

    /// <summary>Creates <c>--limit</c>, which is null if it is absent.</summary>
    public static Option<long?> Limit(string description) => new("--limit")
    {
        Description = description,
        HelpName = "NUMBER",
        CustomParser = result =>
        {
            var text = result.Tokens[0].Value;
            if (!long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) || number < 1)
                result.AddError($"--limit is {text}; it must be a positive integer.");
            return number;
        },
    };
}
