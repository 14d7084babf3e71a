using System.CommandLine;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>Creates the read and write quorum options (<see cref="Consistency"/>).</summary>
internal static class QuorumOption
{
    public static Option<string?> Create(string name, string alias, string description)
    {
        var option = new Option<string?>(name, alias)
        {
            Description = $"{description}: {Consistency.Choices} [default: cluster setting]",
            HelpName = "QUORUM",
        };
        option.Validators.Add(result =>
        {
            var text = result.GetValueOrDefault<string?>();
            if (text is not null && !Consistency.TryParse(text, out _))
                result.AddError($"{result.IdentifierToken?.Value ?? name} {text} is not {Consistency.Choices}.");
        });
        option.CompletionSources.Add("one", "quorum", "all", "local-quorum", "each-quorum");
        return option;
    }
}
