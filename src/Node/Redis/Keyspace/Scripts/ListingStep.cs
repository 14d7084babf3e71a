using System.Globalization;
using System.Text;

namespace AkkaKv.Node;

/// <summary>One <c>SCAN</c> or <c>KEYS</c> command of a script.</summary>
internal sealed record ListingStep(SessionCommand Command, int Database, CommandArguments Arguments)
{
    public bool IsScan => Command.Name == "scan";

    /// <summary>Equal for equal commands.</summary>
    public string Id => IdFrom(firstArgument: 1);

    /// <summary>Equal for all steps of one scan.</summary>
    public string ListingId => IdFrom(firstArgument: IsScan ? 2 : 1);

    /// <summary>The reply that ends the listing without any key.</summary>
    public RespValue EmptyReply => IsScan ? RespValue.Array(RespValue.Bulk("0"), RespValue.Array()) : RespValue.Array();

    /// <summary>The step that follows a reply; null if the listing has ended.</summary>
    public ListingStep? After(RespValue reply)
    {
        if (!IsScan || reply.IsError || reply.Items[0].Bytes.Span is [(byte)'0']) return null;
        return this with { Arguments = new([Arguments[0], reply.Items[0].Bytes, .. Arguments.From(2)]) };
    }

    /// <summary>The keys that a valid command selects in the database with this prefix; null for none.</summary>
    public ScanFilter? FilterIn(ReadOnlyMemory<byte> prefix) =>
        IsScan ? ScanCommand.OptionsOf(prefix, Arguments).Filter : new ScanFilter(prefix, Arguments[1]);

    private string IdFrom(int firstArgument)
    {
        var id = new StringBuilder(Command.Name).Append(Database);
        foreach (var argument in Arguments.From(firstArgument))
            id.Append(CultureInfo.InvariantCulture, $" {argument.Length}:{Encoding.Latin1.GetString(argument.Span)}");
        return id.ToString();
    }
}
