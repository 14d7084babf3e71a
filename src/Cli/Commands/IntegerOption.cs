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
}
