using System.CommandLine;

namespace AkkaKv.Cli;

/// <summary>A last argument that is another program's command line. As with <c>env</c>, options end at its first word.</summary>
internal sealed class TrailingCommandArgument : Argument<string[]>
{
    public TrailingCommandArgument(string name)
        : base(name) => Arity = ArgumentArity.OneOrMore;
}
