namespace AkkaKv.Node;

/// <summary>A large <c>ARGV</c>.</summary>
internal sealed class LazyArguments(CommandArguments command, int first) : LazyTable
{
    /// <summary>The arguments of a smaller command are converted in advance.</summary>
    public const int MinimumBytes = 8 << 20;

    /// <summary>The latest item, because scripts often use an argument several times in a row.</summary>
    private (int Position, string Text) _latest = (-1, "");

    public override int Count => command.Count - first;

    /// <summary>The connection accounts for the command.</summary>
    public override long HeldBytes => 0;

    protected override string Convert(int position, ScriptBudget budget)
    {
        if (position != _latest.Position) _latest = (position, LuaValues.FromBytes(command[first + position].Span, budget));
        return _latest.Text;
    }
}
