using System.ComponentModel;
using System.Text.Json.Nodes;

namespace AkkaKv.Node;

[Description("An update. It has exactly one of these properties.")]
internal sealed record UpdateBody
{
    public CounterChange? Counter { get; set; }

    public SetChange? Set { get; set; }

    public MapChange? Map { get; set; }
}

[Description("A change to a 64-bit counter. Concurrent additions all count.")]
internal sealed record CounterChange
{
    [Description("The amount to add; may be negative.")]
    public long Add { get; set; }
}

[Description("A change to a set of strings. An addition beats a removal that has not seen it.")]
internal sealed record SetChange
{
    [Description("The members to add, after the removals.")]
    public IReadOnlyList<string>? Add { get; set; }

    [Description("The members to remove.")]
    public IReadOnlyList<string>? Remove { get; set; }
}

[Description("A change to a map of JSON values. A put beats a removal that has not seen it, and the later put of a field wins.")]
internal sealed record MapChange
{
    [Description("The fields to set, after the removals.")]
    public JsonObject? Put { get; set; }

    [Description("The names of the fields to remove.")]
    public IReadOnlyList<string>? Remove { get; set; }
}
