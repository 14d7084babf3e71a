using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Fuzz;

/// <summary>The path of an index. The ring stores its printed form, which must therefore parse to the same names.</summary>
internal sealed class FieldPathTarget : FuzzTarget
{
    private static readonly string[] Paths =
    [
        "$", "$.customer.id", "$.lines[*].sku", "$['first name']", """$["it's"]['a\\b\'"'].größe""", "$['']", "$.@type.$ref['😀']",
        "$" + string.Concat(Enumerable.Repeat(".abcdefghijklmn", FieldPath.MaximumNames)),
        $"$['{new string('"', FieldPath.MaximumLength - 5)}']",
    ];

    public override IEnumerable<byte[]> Seeds() => Paths.Select(Encoding.UTF8.GetBytes);

    public override bool Run(byte[] input)
    {
        var text = Encoding.UTF8.GetString(input);
        if (!FieldPath.TryParse(text, out var path, out var error))
        {
            Assert.NotEmpty(error);
            return false;
        }

        var printed = path.ToString();
        var copy = FieldPath.Parse(printed);
        Assert.InRange(printed.Length, 1, text.Length);
        Assert.Equal(path, copy);
        Assert.Equal(path.Names.Select(Convert.ToHexString), copy.Names.Select(Convert.ToHexString));
        return true;
    }
}
