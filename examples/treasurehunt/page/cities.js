// The cities, in the server's order, each with its longitude and latitude.
// The last field is the side of the dot on which the map writes the name.
export const cities = [
  ["berlin", 13.4, 52.5, 'right'],
  ["tokyo", 139.7, 35.7, 'right'],
  ["new-york", -74, 40.7, 'right'],
  ["cairo", 31.2, 30, 'below'],
  ["sydney", 151.2, -33.9, 'above'],
  ["london", -0.1, 51.5, 'left'],
  ["mumbai", 72.9, 19.1, 'right'],
  ["sao-paulo", -46.6, -23.6, 'right'],
  ["lagos", 3.4, 6.5, 'above'],
  ["auckland", 174.8, -36.8, 'below'],
  ["madrid", -3.7, 40.4, 'below'],
  ["singapore", 103.8, 1.4, 'left'],
  ["mexico-city", -99.1, 19.4, 'left'],
  ["nairobi", 36.8, -1.3, 'below'],
  ["perth", 115.9, -32, 'left'],
  ["stockholm", 18.1, 59.3, 'right'],
  ["seoul", 127, 37.6, 'left'],
  ["vancouver", -123.1, 49.3, 'right'],
  ["cape-town", 18.4, -33.9, 'right'],
  ["suva", 178.4, -18.1, 'above'],
].map(([name, lon, lat, side]) => ({ name, lon, lat, side }));

export const regions = ['europe', 'asia', 'america', 'africa', 'oceania'];

// A player's number says where they live.
export const cityOf = (player) => cities[player % cities.length];
export const regionOf = (player) => regions[player % regions.length];
