namespace AkkaKv.Node;

/// <summary>
/// The hash commands that take a <c>FIELDS</c> list. A hash has one expiry time, so the options that make a single
/// field expire are rejected.
/// </summary>
internal static class HashFieldListCommands
{
    private static readonly RespValue NoFieldExpiry = RespValue.Unsupported(
        "ERR expiry of hash fields is not supported. Use EXPIRE on the whole hash, or store the field as its own key.");

    public static IReadOnlyList<KeyCommand> All { get; } =
    [
        CollectionCommand.Write("hgetdel", -5, GetAndDelete),
        CollectionCommand.Read("hgetex", -5, Get),
        CollectionCommand.Write("hsetex", -6, Set),
    ];

    private static RespValue GetAndDelete(KeyState key, CommandArguments arguments)
    {
        if (StoredHash.Load(key, out var hash) is { } error) return error;
        if (!arguments.Is(2, "FIELDS"u8)) return RespValue.Error("ERR Mandatory argument FIELDS is missing or not at the right position");
        if (!arguments.TryGetInteger(3, out var count) || count < 1)
            return RespValue.Error("ERR Number of fields must be a positive integer");
        if (count != arguments.Count - 4) return RespValue.Error("ERR The `numfields` parameter must match the number of arguments");

        StoredHash.Prefetch(hash, arguments, 4);
        var (values, isChanged) = (new RespValue[count], false);
        for (var index = 0; index < values.Length; index++)
        {
            values[index] = HashCommands.ValueOf(hash, arguments[4 + index]);
            isChanged |= hash.Remove(arguments[4 + index]);
        }

        return (isChanged ? StoredHash.Store(key, hash) : null) ?? RespValue.Array(values);
    }

    private static RespValue Get(KeyState key, CommandArguments arguments) =>
        StoredHash.Read(key, out var hash)
        ?? Parse(arguments, isSet: false, out var list)
        ?? HashCommands.ValuesOf(hash, arguments, list.First, list.End);

    private static RespValue Set(KeyState key, CommandArguments arguments)
    {
        if (Parse(arguments, isSet: true, out var list) is { } invalid) return invalid;
        if (StoredHash.Load(key, out var hash) is { } error) return error;
        StoredHash.Prefetch(hash, arguments, list.First, step: 2);
        for (var index = list.First; list.MustExist is not null && index < list.End; index += 2)
        {
            if (hash.TryGet(arguments[index], out _) != list.MustExist) return RespValue.Integer(0);
        }

        for (var index = list.First; index < list.End; index += 2) hash.Set(arguments[index], arguments[index + 1]);
        return StoredHash.Store(key, hash) ?? RespValue.Integer(1);
    }

    /// <summary>Parses the arguments of <c>HSETEX</c> or <c>HGETEX</c>, which may come in any order. Returns the error, if any.</summary>
    private static RespValue? Parse(CommandArguments arguments, bool isSet, out FieldList list)
    {
        list = default;
        var hasExpiryOption = false;
        for (var index = 2; index < arguments.Count; index++)
        {
            if (arguments.Is(index, "FIELDS"u8))
            {
                if (list.First > 0) return RespValue.Error("ERR FIELDS keyword specified multiple times");
                if (++index == arguments.Count || !arguments.TryGetInteger(index, out var count) || count is < 1 or > int.MaxValue)
                    return RespValue.Error("ERR invalid number of fields");
                var end = index + 1 + (count * (isSet ? 2 : 1));
                if (end > arguments.Count) return RespValue.Error("ERR wrong number of arguments");
                list = list with { First = index + 1, End = (int)end };
                index = list.End - 1;
            }
            else if (isSet && (arguments.Is(index, "FNX"u8) || arguments.Is(index, "FXX"u8)))
            {
                if (list.MustExist is not null) return RespValue.Error("ERR Only one of FXX or FNX arguments can be specified");
                list = list with { MustExist = arguments.Is(index, "FXX"u8) };
            }
            else if (arguments.Is(index, isSet ? "KEEPTTL"u8 : "PERSIST"u8))
            {
                // Neither option has any effect, because no field expires.
                var option = isSet ? "KEEPTTL" : "PERSIST";
                if (hasExpiryOption) return RespValue.Error($"ERR Only one of EX, PX, EXAT, PXAT or {option} arguments can be specified");
                hasExpiryOption = true;
            }
            else
            {
                return Expiry.UnitOf(arguments, index) is null
                    ? RespValue.Error($"ERR unknown argument: {arguments.Excerpt(index)}")
                    : NoFieldExpiry;
            }
        }

        return list.First > 0 ? null : RespValue.Error("ERR missing FIELDS argument");
    }

    /// <summary>The arguments that follow <c>FIELDS</c> and the count, and the condition of <c>FXX</c> or <c>FNX</c>.</summary>
    private readonly record struct FieldList(int First, int End, bool? MustExist);
}
