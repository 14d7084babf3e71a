using System.CommandLine;

namespace AkkaKv.Cli;

/// <summary>Export, import and restore exit with 0 only if they have lost nothing, or if this option is given.</summary>
internal static class AllowLossOption
{
    public const string Name = "--allow-loss";

    public static Option<bool> Create(string description) => new(Name) { Description = description };
}
