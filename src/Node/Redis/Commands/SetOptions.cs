namespace AkkaKv.Node;

/// <summary>The options of <c>SET</c> and its variants.</summary>
internal readonly record struct SetOptions
{
    public SetCondition Condition { get; init; }

    /// <summary>The value or digest that the condition compares with.</summary>
    public ReadOnlyMemory<byte> Operand { get; init; }

    public bool ReturnsOldValue { get; init; }

    public bool KeepsExpiry { get; init; }

    /// <summary>Null if no expiry time was given.</summary>
    public ExpiryUnit? Unit { get; init; }

    /// <summary>The expiry time, not yet parsed.</summary>
    public ReadOnlyMemory<byte> Time { get; init; }

    /// <summary>Parses the arguments from an index on; null for a syntax error. Only a comparison may not be repeated.</summary>
    public static SetOptions? Parse(CommandArguments arguments, int first)
    {
        var options = default(SetOptions);
        for (var index = first; index < arguments.Count; index++)
        {
            var hasOperand = index + 1 < arguments.Count;
            if (arguments.Is(index, "GET"u8))
                options = options with { ReturnsOldValue = true };
            else if (arguments.Is(index, "NX"u8) && options.Allows(SetCondition.IfMissing))
                options = options with { Condition = SetCondition.IfMissing };
            else if (arguments.Is(index, "XX"u8) && options.Allows(SetCondition.IfExists))
                options = options with { Condition = SetCondition.IfExists };
            else if (arguments.Is(index, "KEEPTTL"u8) && options.Unit is null)
                options = options with { KeepsExpiry = true };
            else if (hasOperand && Expiry.UnitOf(arguments, index) is { } unit && !options.KeepsExpiry && (options.Unit ?? unit) == unit)
                options = options with { Unit = unit, Time = arguments[++index] };
            else if (hasOperand && ValueComparison.Parse(arguments, index) is { } comparison && options.Condition == SetCondition.None)
                options = options with { Condition = comparison, Operand = arguments[++index] };
            else
                return null;
        }

        return options;
    }

    private bool Allows(SetCondition condition) => Condition == SetCondition.None || Condition == condition;
}
