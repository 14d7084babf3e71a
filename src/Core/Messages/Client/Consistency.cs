using System.Globalization;

namespace AkkaKv.Protocol;

/// <summary>
/// A consistency level: how many replicas must sync a write, or respond to a read, before the request succeeds. A number, <see cref="One"/>
/// and the default refer to owners in the coordinator's data center; each named level defines its own scope. Each node counts once.
/// </summary>
/// <param name="Code">A number of replicas if positive; otherwise the code of a named level.</param>
public readonly record struct Consistency(int Code)
{
    private const int DefaultCode = 0;
    private const int QuorumCode = -1;
    private const int AllCode = -2;
    private const int LocalQuorumCode = -3;
    private const int EachQuorumCode = -4;

    /// <summary>Describes the input that <see cref="TryParse"/> accepts, for error messages.</summary>
    public const string Choices = "a number from 1, or one, quorum, all, local-quorum or each-quorum";

    /// <summary>The ring's default, W for writes and R for reads.</summary>
    public static Consistency Default => new(DefaultCode);

    /// <summary>One replica.</summary>
    public static Consistency One => new(1);

    /// <summary>A majority of the owners across all data centers.</summary>
    public static Consistency Quorum => new(QuorumCode);

    /// <summary>Every owner in every data center.</summary>
    public static Consistency All => new(AllCode);

    /// <summary>A majority of the owners in the coordinator's data center.</summary>
    public static Consistency LocalQuorum => new(LocalQuorumCode);

    /// <summary>A majority of the owners in every data center.</summary>
    public static Consistency EachQuorum => new(EachQuorumCode);

    /// <summary>False for a level that only newer releases know.</summary>
    public bool IsKnown => Code >= EachQuorumCode;

    /// <summary>True if the level counts the owners in other data centers.</summary>
    internal bool SpansDataCenters => this == Quorum || this == EachQuorum || this == All;

    /// <summary>Creates a level that requires this many replicas, but at least one.</summary>
    public static Consistency Of(int replicas) => new(Math.Max(1, replicas));

    /// <summary>Parses the forms that <see cref="Choices"/> lists.</summary>
    public static bool TryParse(string? text, out Consistency consistency)
    {
        consistency = text switch
        {
            "one" => One,
            "quorum" => Quorum,
            "all" => All,
            "local-quorum" => LocalQuorum,
            "each-quorum" => EachQuorum,
            _ when int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number > 0 => Of(number),
            _ => Default,
        };
        return consistency != Default;
    }

    /// <inheritdoc/>
    public override string ToString() => Code switch
    {
        DefaultCode => "default",
        QuorumCode => "quorum",
        AllCode => "all",
        LocalQuorumCode => "local-quorum",
        EachQuorumCode => "each-quorum",
        _ => Code.ToString(CultureInfo.InvariantCulture),
    };

    /// <summary>A phrase for error messages that names the level and the data center, where they apply.</summary>
    internal string In(string dataCenter) =>
        (Code < DefaultCode ? $" for {this}" : "") + (dataCenter.Length > 0 ? $" in data center {dataCenter}" : "");
}
